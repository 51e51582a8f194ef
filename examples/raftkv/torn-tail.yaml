# A server finds an incomplete record at the end of its log.
#
# While n3 is down, its log loses its last bytes, as it does when the power fails during a write.
# A correct server notices this by the record's checksum, removes the record, and gets the entries
# from the leader again. With the bug torn-tail, it accepts the damaged record, whose last bytes
# read as zeros. The entry has the right index and term, so Raft never repairs it, and n3's copy of
# the data differs from the others' for good.
#
# The lesson: recovery must verify the last record, because a power loss can interrupt its write.
#     sever run examples/raftkv/torn-tail.yaml                      # passes
#     sever run examples/raftkv/torn-tail.yaml -- --bug torn-tail   # n3 returns damaged data
#
# The bug can go unnoticed if n3 happens to lead, because its last entry may then be replaced.
# This experiment needs real processes and FUSE. In simulation, chaos.yaml finds the same bug.
name: a torn write at the end of the log
seed: 1
duration: 4s
cluster:
  nodes: 3
  network: lab              # each node has its own mount namespace for its disk
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: kv, clients: 3, keys: 1, rate: 40, mix: {read: 1, append: 1}}
timeline:
  - {at: 1s, kill: n3}
  - {at: 1s, disk: {node: n3, fault: truncate, path: log, bytes: 3}}
  - {at: 2s, restart: n3}
expect:
  - linearizable
  - all nodes come back
