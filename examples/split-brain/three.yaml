# A partition isolates the leader of three servers.
#
# At 3 s a network partition separates the leader from the other two servers, as if its cable had
# been pulled. Those two can still reach each other, and both sides have clients. At 8 s the
# partition heals.
#
# The lesson: a server that cannot reach the others has two choices. It can keep responding, and
# then the two sides diverge, which is called a split brain. Or it can refuse requests, and then its
# clients have to wait. The CAP theorem says that there is no third choice: during a partition, a
# store is either available or consistent.
#
# raftkv chooses consistency. Every decision needs a quorum, which is a majority of all servers:
# here, two of three. Any two majorities share a server, so two sides cannot both decide. The side
# with two servers elects a new leader and keeps serving. The old leader must refuse even reads,
# because it cannot know what the others have decided since.
#
# Three servers tolerate the loss of one, but two servers tolerate none. That is why clusters
# usually have an odd size.
name: split brain with three
seed: 1
duration: 12s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 18               # six for each server, so both sides have clients
  keys: 3
  rate: 200                 # a response may take 90 ms before its client's next operation is due
timeline:
  - {at: 3s, isolate: leader, name: brain}
  - {at: 8s, heal: brain}
expect:
  - linearizable                                            # it behaves like a single server
  - minority stops within 2s                                # the old leader stops serving
  - recovers within 3s                                      # all three serve again
  - availability of majority during faults at least 60%     # an election takes a moment
  - availability of minority during faults at most 10%      # it may serve until it notices
