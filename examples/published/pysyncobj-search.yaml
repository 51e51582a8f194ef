# PySyncObj, the Raft library that Patroni can use, under random faults. This experiment fails.
#
# It does not store its term. After a majority has restarted, new entries have lower terms than old
# ones, so a node with an old log can win an election and overwrite committed entries. Writes are
# then lost, or nodes that have applied them stop serving:
# https://github.com/bakwc/PySyncObj/issues/201
#     sever run pysyncobj-search.yaml --virtual --time 10m
#
# Needs (Debian): python3-pysyncobj
name: pysyncobj, random kills and partitions
duration: 25s
requires: [/usr/bin/python3 -c 'import pysyncobj']
expected: [fail no acknowledged write lost, fail serves again, fail no node crashes]
cluster:
  network: lab
  nodes: 3
  command: /usr/bin/python3 {experiment_dir}/pysyncobj-server.py {address} {peers}
  peers: "{address}"
  system: client
  client:
    add: {put: "http://{address}:8080/{value}"}
    final: {get: "http://{address}:8080/"}
    ready: {get: "http://{address}:8080/"}
    role: {get: "http://{address}:8080/role"}
workload: {kind: set, clients: 3, rate: 10}
nemesis: {faults: [kill, partition], interval: 1500ms, quiet: 4s}
audit: {replicated: true, within: 10s, catch_up: 5s}
expect:
  - no acknowledged write lost
  - serves again
