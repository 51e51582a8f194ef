# NATS JetStream loses acknowledged messages in a power loss. This experiment fails.
#
# It was reduced from a failed run of nats-search.yaml. README.md describes the bug.
#
# Needs (Debian): nats-server python3
name: nats, issue 7564
duration: 20s
requires: [test -x /usr/bin/python3]
expected: fail no acknowledged write lost
cluster:
  network: lab
  system: client
  client:
    command: [../nats/client.py, "{address}", "0.5"]
    answers: [ready, setup, final]
  nodes: 3
  command: [nats-server, --name, "{name}", --jetstream, --store_dir, "{dir}", --cluster_name, sever,
            --cluster, "nats://{address}:6222", --routes, "{peers}"]
  peers: "nats://{address}:6222"
  ready: {within: 60s}
workload: {kind: set, clients: 3, rate: 30}
replay: true
timeline:
  - {at: 2.59s, power-off: all, for: 5.235s}
expect:
  - no acknowledged write lost
