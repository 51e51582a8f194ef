# NATS JetStream under random power losses. This experiment fails.
#
# By default, JetStream syncs only every two minutes. When all three servers of a replicated bucket
# lose power, they start as a new cluster, and every acknowledged message is lost:
# https://github.com/nats-io/nats-server/issues/7564
#     sever run nats-search.yaml --time 10m
#
# Needs (Debian): nats-server python3
name: nats, random power losses
duration: 30s
requires: [test -x /usr/bin/python3]
expected: [fail no acknowledged write lost]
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
nemesis: {faults: [power-off], interval: 3s, quiet: 15s}
audit: {within: 15s}
expect:
  - no acknowledged write lost
