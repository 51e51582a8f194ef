# Random faults search for bugs in Raft.
#
# This file has no timeline. Each seed draws its own partitions, crashes, pauses, delays, packet
# loss and clock shifts, and aims some of them at new leaders and at nodes that have just voted. It
# also adds and removes members, forces snapshots and transfers the leadership. In simulation it
# draws power losses too, some of which tear a write.
#
# The lesson: consensus bugs need unlikely sequences of faults, which nobody thinks of in advance.
# A search tries thousands of them. raftkv has 27 bugs that can be turned on (see raftkv --help):
#     sever sim examples/raftkv/chaos.yaml --time 10s                            # passes
#     sever sim examples/raftkv/chaos.yaml --time 60s -- --bug commit-old-term   # fails
#
# `sever run` injects the same kinds of faults into real processes, except for power losses. It
# also breaks their connections.
name: random faults
duration: 20s
cluster:
  nodes: 5
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}",
            --snapshot-bytes, 64KiB, --snapshot-chunk, 32B]  # a transfer takes several round trips
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  simulate_startup: true    # simulated faults can also hit the first election
  membership:
    spares: 1               # n5 is not a member at first
    join: [--join]
    add: [RAFT, ADD, "{name}", "{address}:{port.peer}"]
    remove: [RAFT, REMOVE, "{name}"]
    transfer: [RAFT, TRANSFER, "{name}"]
    snapshot: [RAFT, SNAPSHOT]
workload:
  kind: register
  clients: 10
  keys: 2
  rate: 200
  mix: {read: 3, write: 5, cas: 2}  # many writes, so that followers can fall far behind
  timeout: 300ms
  retry: every 50ms
  resend: with sessions     # a write whose outcome is unknown is sent again
nemesis:
  interval: 500ms           # a little longer than raftkv's election timeout
  quiet: 4s
expect:
  - linearizable
  - invariants hold in simulation
  - one leader per term
  - all nodes come back
  - recovers within 3s
  - at most one leader within 2s   # a leader that is cut off has to resign
  - terms rise by at most 3        # this applies while a majority is undisturbed
