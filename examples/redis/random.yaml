# Redis with Sentinel under random faults: a search finds lost writes. This experiment fails.
#
# This is the cluster of sentinel.yaml without a timeline. The seed chooses the faults, so some runs
# pass. The first command tries seeds until one fails, and the second reduces that run to the few
# faults that lose the writes:
#
#     sever run random.yaml --time 5m
#     sever shrink RUN-DIR
#
# The lengths of the faults grow with the interval. A failover takes two to five seconds here.
#
# Needs (Debian): redis-server
name: redis, random faults
seed: 9
duration: 30s
expected: [fail no acknowledged write lost]
cluster:
  network: lab
  system: redis
  nodes: 3
  files: [replica.conf, sentinel.conf]
  command: [redis-server, "{dir}/replica.conf"]
  also: {sentinel: [redis-server, "{dir}/sentinel.conf", --sentinel]}
  overrides:
    n1: {files: [redis.conf, sentinel.conf], command: [redis-server, "{dir}/redis.conf"]}
  ports: {client: 6379, sentinel: 26379}
  leader: "role:master"
  ready: {within: 60s}
workload:
  kind: set
  clients: 6
  rate: 600
  sentinel: sentinel
nemesis:
  faults: [partition, pause]
  interval: 3s
  quiet: 10s
expect:
  - no acknowledged write lost
