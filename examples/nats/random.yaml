# NATS JetStream under random faults: a search finds stale reads. This experiment fails.
#
# This is the cluster of stale-read.yaml without a timeline. The seed chooses the faults, so some
# runs pass. The first command tries seeds until one fails, and the second reduces that run to the
# few faults that make a node serve reads without its majority:
#
#     sever run random.yaml --time 5m
#     sever shrink RUN-DIR
#
# The lengths of the faults grow with the interval. An election takes five to ten seconds here.
#
# Needs (Debian): nats-server python3
name: nats, random faults
duration: 35s
requires: [test -x /usr/bin/python3]
expected: [fail linearizable, fail minority stops within 2s]
cluster:
  network: lab
  system: client
  client:
    # The client gives up after 0.5 s. Otherwise Sever would restart it after every timeout.
    command: [./client.py, "{address}", "0.5"]
    answers: [ready, setup, role]
  nodes: 3
  command: [nats-server, --name, "{name}", --jetstream, --store_dir, "{dir}", --cluster_name, sever,
            --cluster, "nats://{address}:6222", --routes, "{peers}"]
  peers: "nats://{address}:6222"
  ready: {within: 60s}
workload:
  kind: register
  clients: 6
  mix: {read: 50, write: 50}
nemesis:
  faults: [partition]
  interval: 8s
expect:
  - linearizable
  - minority stops within 2s    # Such reads are stale only if the majority writes in time.
