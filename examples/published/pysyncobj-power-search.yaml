# PySyncObj under random power losses. This experiment fails.
#
# It never syncs its journal, so committed entries are lost when a majority loses power:
# https://github.com/bakwc/PySyncObj/issues/84
#     sever run pysyncobj-power-search.yaml --virtual --time 10m
#
# Needs (Debian): python3-pysyncobj
name: pysyncobj, random power losses
duration: 15s
requires: [/usr/bin/python3 -c 'import pysyncobj']
expected: [fail no acknowledged write lost]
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
nemesis: {faults: [power-off], interval: 1500ms, quiet: 4s}
audit: {replicated: true, within: 10s, catch_up: 5s}
expect:
  - no acknowledged write lost
