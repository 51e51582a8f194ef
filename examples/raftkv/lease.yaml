# A leader lease fails because the leader's clock is slow.
#
# To save a round trip, the leader serves reads without contacting its followers. They have promised
# not to elect another leader for 300 ms after they last heard from it. The leader allows for 10% of
# clock drift, so it relies on that promise for only 245 ms. This is its lease. At 1 s its clock
# slows to a fifth of real speed, and at 2 s a network partition isolates it. The followers wait
# 300 ms, elect a new leader and accept writes. But the old leader's 245 ms now last 1.2 s, and it
# keeps returning values that have been overwritten.
#
# The lesson: a lease is only safe while clock drift stays within the assumed bound. Confirming each
# read with a quorum (ReadIndex) assumes nothing about clocks. These runs have the same faults:
#     sever run examples/raftkv/lease.yaml                         # ReadIndex, no lease: passes
#     sever run examples/raftkv/lease.yaml -- --lease-reads 10%    # as described: a stale read
#     sever run examples/raftkv/lease.yaml -- --lease-reads 80%    # the bound holds: passes
#
# Use `sever sim` instead of `sever run` to run them in virtual time.
name: a lease and a slow clock
seed: 1
duration: 5s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 12
  keys: 1
  rate: 300
  mix: {read: 9, write: 1}
  timeout: 200ms            # writes to the old leader hang; clients time out and keep reading
timeline:
  - {at: 1s, clock: {node: leader, drift: -80%}}
  - {at: 2s, isolate: leader, name: cable}
  - {at: 4s, heal: cable}
expect:
  - linearizable
