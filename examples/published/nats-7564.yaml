# NATS JetStream loses acknowledged messages in a power loss. This experiment fails.
#
# `sever shrink` wrote it from a failed run of nats-search.yaml, which describes the bug.
#     sever run nats-7564.yaml
#
# Needs (Debian): nats-server python3
name: "nats, random power losses"
seed: 1
duration: 4.6s
replay: true
cluster:
  network: lab
  system: client
  client: {command: [../nats/client.py, "{address}", 0.5], answers: [ready, setup, final]}
  nodes: 3
  command: [nats-server, "--name", "{name}", "--jetstream", "--store_dir", "{dir}", "--cluster_name", sever, "--cluster", "nats://{address}:6222", "--routes", "{peers}"]
  peers: "nats://{address}:6222"
  ready: {within: 60s}
workload:
  kind: set
  clients: 3
  rate: 15
timeline:
  - {at: 200ms, power-off: "n1,n2,n3", for: 3.7s}
expect:
  - no acknowledged write lost
# These lines were added for `sever test`.
requires: [test -x /usr/bin/python3]
expected: [fail no acknowledged write lost]
