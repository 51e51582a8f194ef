# Redis: a power loss with `appendfsync everysec` loses acknowledged writes. This experiment fails.
#
# Redis appends each write to a file before it responds, so a killed server loses nothing. With
# `everysec`, it syncs that file only once a second, and a power loss discards the writes since the
# last sync. (Rarely, there are none.) With `always`, it syncs before it responds.
#     sever run power-loss.yaml                            # fail
#     sever run power-loss.yaml --set appendfsync=always   # pass
#     sever test power-loss.yaml                           # checks both verdicts
#
# Needs (Debian): redis-server
name: redis, power loss
duration: 3s
vars: {appendfsync: everysec, verdict: fail no acknowledged write lost}
matrix:
  - {}
  - {appendfsync: always, verdict: pass}
expected: ["{var.verdict}"]
cluster:
  network: lab
  system: redis
  nodes: 1
  command: [redis-server, --protected-mode, "no", --dir, "{dir}", --save, "",
            --appendonly, "yes", --appendfsync, "{var.appendfsync}"]
  ports: {client: 6379}
  leader: "role:master"
  ready: {within: 60s}
workload: {kind: set, clients: 3, rate: 200}
timeline:
  - {at: 1s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
