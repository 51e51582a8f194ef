# Redis under random power losses. This experiment fails.
#
# A torn power loss keeps a later sector of an unsynced append and loses an earlier one, which then
# reads as zeros. Despite aof-load-truncated, Redis exits with "Unknown command", or with the report's
# "Bad file format reading the append only file". The report's file may have ended in zeros, whereas
# here more commands can follow them: https://github.com/redis/redis/issues/5177
#     sever run redis-search.yaml --time 10m
#
# Needs (Debian): redis-server
name: redis, random power losses
duration: 8s
expected: [fail no node crashes]
cluster:
  network: lab
  system: redis
  nodes: 1
  disk: {names: posix}      # A torn append can leave zeros in the file.
  init: [mkdir, "{dir}/appendonlydir"]    # Redis would not sync the name of this directory.
  command: [redis-server, --protected-mode, "no", --dir, "{dir}", --save, "", --appendonly, "yes"]
  ports: {client: 6379}
  leader: "role:master"
workload: {kind: kv, clients: 8, keys: 20, rate: 1000, mix: {append: 1}}
nemesis: {faults: [power-off], interval: 1s, quiet: 3s}
expect:
  - no node crashes
