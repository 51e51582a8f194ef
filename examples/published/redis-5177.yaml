# Redis refuses to start after a torn write to its append-only file. This experiment fails.
#
# It was reduced from a failed run of redis-search.yaml. README.md describes the bug.
#
# Needs (Debian): redis-server
name: redis, issue 5177
duration: 8s
expected: fail no node crashes
cluster:
  network: lab
  system: redis
  nodes: 1
  disk: {names: posix}      # A torn append can leave zeros in the file.
  init: [mkdir, "{dir}/appendonlydir"]    # Redis would not sync the name of this directory.
  command: [redis-server, --protected-mode, "no", --dir, "{dir}", --save, "", --appendonly, "yes",
            --appendfsync, "no"]
  ports: {client: 6379}
  leader: "role:master"
workload: {kind: kv, clients: 8, keys: 20, rate: 1000, mix: {append: 1}}
timeline:
  - {at: 3s, power-off: {node: n1, torn: true, seed: 3976}, for: 300ms}
expect:
  - no node crashes
