# The same ledger, ordered by Raft's log.
#
# As in `sever lesson ledger`, two clients read a ledger and add entries, and the clock of one
# server falls 2 ms behind. But this ledger is kept by three servers with a leader.
#
# The lesson: a replicated log needs no clock, because the position in the log is the order. A new
# entry goes after all existing entries, and every client reads the same log. The price is a round
# trip to a quorum for each entry. A side without a quorum cannot add entries at all.
name: two milliseconds, through Raft's log
seed: 1
duration: 3s                                      # short, as each read returns the whole ledger
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: set, clients: 2, rate: 2000, mix: {add: 50, read: 50}}
timeline:
  - {at: 500ms, clock: {node: n2, offset: -2ms, slew: 0.4%}}  # runs slow until 2 ms behind
expect:
  - additions stand in order
  - no acknowledged write lost
