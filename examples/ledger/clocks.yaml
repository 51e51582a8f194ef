# Two milliseconds of clock skew.
#
# Two servers keep a ledger. On each, a client reads the ledger and adds entries as fast as it can.
# From 0.5 s the clock of one server runs slightly slow, until it is 2 ms behind. Such a difference
# between clocks is called clock skew.
#
# The lesson: 2 ms are enough to break the order. A client reads an entry that was just added on the
# other server, and adds a reply. By wall-clock time the reply is older, so it is sorted before the
# entry that it replies to. Real clocks do not stay that exact, and they do not have to. What
# matters is causal order: an entry must come after every entry that its writer had seen.
#     sever lesson ledger   # this file with -- --clock wall: replies come first
#     sever lesson hybrid   # this file unchanged: a hybrid logical clock
#     sever lesson vector   # this file with -- --clock vector: a vector clock
#     sever lesson log      # Raft: one replicated log, and no clock
name: two milliseconds
seed: 1
duration: 3s                                      # short, as each read returns the whole ledger
cluster:
  system: apkv
  nodes: 2
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: set, clients: 2, rate: 2000, mix: {add: 50, read: 50}}
timeline:
  - {at: 500ms, clock: {node: n2, offset: -2ms, slew: 0.4%}}  # runs slow until 2 ms behind
expect:
  - additions stand in order                      # a reply never precedes what it replies to
