# All three members of a cluster are replaced, one after the other, under load and partitions.
#
# n4, n5 and n6 begin as spares. Each is added as a learner, catches up from the leader's log or
# its snapshot, and becomes a voter. One of the founders is then removed. At the end, no
# founder is running.
#
# The lesson: Raft changes its membership through its own log, one server at a time. Any majority of
# the old membership then overlaps any majority of the new one, so a partition during a change can't
# produce two leaders. A change waits while its leader is cut off, and the next leader completes it.
name: replace every member
duration: 14s
cluster:
  nodes: 6
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}",
            --snapshot-bytes, 8KiB, --snapshot-chunk, 128B]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  membership:
    spares: 3
    join: --join
    add: RAFT ADD {name} {address}:{port.peer}
    remove: RAFT REMOVE {name}
workload:
  kind: register
  clients: 12
  keys: 3
  rate: 200
  timeout: 300ms
timeline:
  - {at: 1s, isolate: leader, for: 1.5s}                 # The first request goes to this leader.
  - {at: 1s, add: n4}
  - {at: 3.5s, remove: n1}
  - {at: 4.5s, split: "leader,n5 / rest", for: 1.5s}     # The new node is on the wrong side.
  - {at: 4.5s, add: n5}
  - {at: 7s, isolate: n2, for: 1.5s}                     # n2 misses its own removal.
  - {at: 7s, remove: n2}
  - {at: 9s, add: n6}
  - {at: 10s, remove: n3}
  - {at: 11s, kill: [n1, n2, n3]}
expect:
  - linearizable
  - invariants hold in simulation
  - one leader per term
  - recovers within 2s
  - availability after faults at least 95%               # Only the members count.
