# Redis with `appendfsync always` under random rewrites and power losses. Version 6.2 fails.
#
# A rewrite renames a new append-only file over the old one, but does not sync the directory. After
# a power loss the old file is back, and all writes since the rewrite are lost. The report describes
# this for the rewrite on a replica: https://github.com/redis/redis/issues/3487
#     sever run redis-rewrite-search.yaml --virtual --time 10m
#
# Needs (conda-forge): redis-server=6.2.6
name: redis, random rewrites and power losses
duration: 6s
requires: [redis-server --version | grep -F v=6.2.]
expected: [fail no acknowledged write lost]
cluster:
  network: lab
  system: redis
  nodes: 1
  disk: {names: posix}
  # Redis would not sync these names when it first starts. Version 7 uses the directory.
  init: [sh, -c, "touch appendonly.aof && mkdir appendonlydir"]
  command: [redis-server, --protected-mode, "no", --dir, "{dir}", --save, "", --appendonly, "yes",
            --appendfsync, always]
  ports: {client: 6379}
workload: {kind: set, clients: 2, rate: 30}
nemesis:
  faults: [kill, power-off]
  commands: {rewrite: redis-cli bgrewriteaof}
  quiet: 1s
expect:
  - no acknowledged write lost
