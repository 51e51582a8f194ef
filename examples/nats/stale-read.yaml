# NATS JetStream: a leader that is cut off keeps serving reads. This experiment fails.
#
# Three servers replicate a key-value bucket. At 3 s the bucket's leader is isolated, and at 20 s
# the network heals. The old leader can no longer commit a write, so writes sent to it hang. It
# answers reads from its own copy until it notices that it has lost its quorum, which takes several
# seconds. So "minority stops" fails. If the other two elect a leader and accept a write in that
# time, the reads are stale and "linearizable" fails too.
#
# With a timeout of 10 s, both clients of the old leader wait in their first write for most of that
# time. Sever's watchdog keeps reading there, so the result does not depend on the timeout.
#
# Needs (Debian): nats-server python3
name: nats, stale read
seed: 1
duration: 25s
requires: [test -x /usr/bin/python3]
expected: [fail minority stops within 2s, fail linearizable]
cluster:
  network: lab
  system: client
  client:
    command: [./client.py, "{address}"]
    answers: [ready, setup, role]
  nodes: 3
  command: [nats-server, --name, "{name}", --jetstream, --store_dir, "{dir}", --cluster_name, sever,
            --cluster, "nats://{address}:6222", --routes, "{peers}"]
  peers: "nats://{address}:6222"
  ready: {within: 60s}
workload:
  kind: register
  clients: 6
  rate: 60
  timeout: 10s
  mix: {read: 50, write: 50}
timeline:
  - {at: 3s, isolate: leader, name: cable}
  - {at: 20s, heal: cable}
expect:
  - linearizable
  - minority stops within 2s
