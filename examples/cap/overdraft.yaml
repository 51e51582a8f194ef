# A bank that always pays.
#
# Three servers of an always-available store keep ten accounts with 100 in each. From 3 s to 8 s a
# network partition isolates one server. Each side checks its own copy of an account, and pays if
# the balance is high enough.
#
# The lesson: no cash machine declines, so the same money is paid out twice. Neither side can notice
# until the partition heals. Then an account falls below 0, and no merge can bring the money back.
# The report shows the amount. The total is 1000 in the end, but not at every moment, even without a
# partition: a transfer is two updates, and a reader can see one without the other. To prevent
# double spending, a quorum must agree before the payment.
name: the bank that always pays
seed: 1
duration: 12s
expected: [fail balances add up]
cluster:
  system: apkv
  nodes: 3
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: bank, clients: 3, keys: 10, rate: 200}
timeline:
  - {at: 3s, isolate: n1, name: cable}
  - {at: 8s, heal: cable}
expect:
  - balances add up
