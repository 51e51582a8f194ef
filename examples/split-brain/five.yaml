# A partition splits five servers into two and three.
#
# At 3 s the switch between two rooms fails, which causes a network partition. One room has the
# leader and one follower. The other room has the remaining three servers. At 8 s the switch works
# again.
#
# The lesson: the leader and its follower look like a working cluster, because they write to two
# disks and agree on everything. But a quorum is a majority of all five servers, so it takes three.
# The other room elects its own leader. If the two continued as well, both rooms would accept
# conflicting writes, and one room's writes would have to be discarded later. This is a split brain.
# To prevent it, the smaller room gives up availability and refuses requests. The larger room keeps
# serving, and no acknowledged write is ever undone.
#
# Five servers tolerate the loss of two. More servers tolerate more, but every write has to wait for
# a larger quorum.
name: split brain with five
seed: 1
duration: 12s
cluster:
  nodes: 5
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 10               # two for each server
  keys: 3
  rate: 200
timeline:
  - {at: 3s, split: "leader,+1 / rest", name: rooms}
  - {at: 8s, heal: rooms}
expect:
  - linearizable
  - minority stops within 2s
  - recovers within 3s
  - availability of majority during faults at least 60%
  - availability of minority during faults at most 10%
