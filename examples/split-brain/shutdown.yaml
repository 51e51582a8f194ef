# The minority shuts itself down.
#
# Five servers run with --on-minority exit, so a server exits when it cannot reach a majority.
# Clients keep adding numbers to a set. At 2 s a network partition separates n4 and n5 from n1, n2
# and n3. At 7 s the partition heals, and n4 and n5 are restarted.
#
# The lesson: two of five are not a quorum, so n4 and n5 exit by themselves. Sever sends them no
# signal. A server that has exited cannot return a stale value or accept a conflicting write. This
# is known as self-fencing. The other three are a quorum and keep serving. The price is that
# somebody, an operator or systemd, must restart the two. They then catch up from the leader's log.
# The final read is sent to n5, and it must return every acknowledged number.
#
# To see the first expectation fail, let the minority keep running:
#     sever sim shutdown.yaml -- --on-minority refuse
name: minority shutdown
seed: 1
duration: 11s
cluster:
  nodes: 5
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}", --on-minority, exit]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: set
  clients: 10               # two for each server
  rate: 50                  # low enough for a slow disk: every operation is a write
  final: n5                 # the server that reads the whole set at the end
timeline:
  - {at: 2s, split: "n1,n2,n3 / n4,n5", name: rooms}
  - {at: 7s, heal: rooms}
  - {at: 7s, restart: n4}
  - {at: 7s, restart: n5}
expect:
  - minority shuts down within 4s                         # n4 and n5 exit by themselves
  - availability of majority during faults at least 60%   # n1, n2 and n3 may need an election
  - recovers within 4s                                    # all five serve again
  - no acknowledged write lost
