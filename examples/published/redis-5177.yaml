# Redis refuses to start after a torn write to its log. This experiment fails in some runs.
#
# `sever shrink` wrote it from a failed run of redis-search.yaml, which describes the bug.
#     sever run redis-5177.yaml --search 10
#
# Needs (Debian): redis-server
name: "redis, random power losses"
seed: 6
duration: 900ms
replay: true
cluster:
  network: lab
  system: redis
  nodes: 1
  disk: {names: posix}
  init: [mkdir, "{dir}/appendonlydir"]
  command: [redis-server, "--protected-mode", no, "--dir", "{dir}", "--save", "", "--appendonly", yes]
  ports: {client: 6379}
  leader: "role:master"
workload:
  kind: kv
  mix: {append: 1}
  rate: 125
  clients: 1
  keys: 1
timeline:
  - {at: 500ms, power-off: {node: "n1", torn: true}, for: 100ms}
expect:
  - no node crashes
# This line was added for `sever test`.
expected: [fail no node crashes]
