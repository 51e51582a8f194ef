# A server finds an incomplete record at the end of its log.
#
# While n1 is down, its log loses its last bytes, as it does when the power fails during a write.
# A correct server notices this by the record's checksum, removes the record, and gets the entries
# from the leader again. With the bug torn-tail, it accepts the damaged record and appends new ones
# behind it. Its second restart then finds damage in the middle of the log, and fails.
#
# The lesson: recovery must expect a torn last record, and remove it before it writes anything else.
#     sever run examples/raftkv/torn-tail.yaml                      # passes
#     sever run examples/raftkv/torn-tail.yaml -- --bug torn-tail   # n1 does not come back
#
# This experiment needs real processes and FUSE. In simulation, chaos.yaml finds the same bug.
name: a torn write at the end of the log
seed: 1
duration: 4s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: set, clients: 6, rate: 60}
timeline:
  - {at: 500ms, kill: n1}
  - {at: 1s, disk: {node: n1, fault: truncate, path: log, bytes: 3}}
  - {at: 1500ms, restart: n1}
  - {at: 3s, kill: n1, for: 100ms}
expect:
  - all nodes come back
  - no acknowledged write lost
