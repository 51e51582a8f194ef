# A bank that declines payments during a partition.
#
# Three servers keep ten accounts with 100 in each, and every server has a cash machine. At 3 s a
# network partition isolates one server. Its cash machine keeps sending requests.
#
# The lesson: money must not be spent twice. The isolated server has no quorum and cannot know the
# current balance, so it declines every payment. The other two servers keep paying. Every read of
# all accounts finds a total of 1000. `sever lesson overdraft` runs the same bank on a store that
# always responds.
name: the bank that declines
seed: 1
duration: 12s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: bank, clients: 3, keys: 10, rate: 30}
timeline:
  - {at: 3s, isolate: n1, name: cable}
  - {at: 8s, heal: cable}
expect:
  - balances add up                                         # the total never changes
  - availability of minority during faults at most 10%      # the isolated server declines
  - recovers within 3s
