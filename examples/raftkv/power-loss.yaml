# Acknowledged is not the same as durable.
#
# Three servers keep a set, and clients add elements to it. At 2 s all three lose power at once, and
# half a second later they start again. With the bug ack-before-fsync, a server acknowledges a write
# as soon as it has written it to its log file, and calls fsync only every two minutes.
#
# The lesson: a write stays in the operating system's memory until fsync puts it on the disk. That
# memory survives the crash of a process, so the bug goes unnoticed if you change `power-off` to
# `kill` below. It does not survive a power loss, and three unsynced copies are no safer than one.
# The correct server passes. To turn the bug on, end the command with `-- --bug ack-before-fsync`.
#
# `sever run` needs FUSE for this experiment. `sever sim` runs it in virtual time without FUSE.
name: a power loss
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
workload: {kind: set, clients: 6, rate: 60}
timeline:
  - {at: 2s, power-off: all, for: 500ms}
expect:
  - no acknowledged write lost
  - all nodes come back
