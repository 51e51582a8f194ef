# A shopping cart that closes during a partition.
#
# As in `sever lesson cart`, customers fill one cart on three servers, and at 3 s a network
# partition isolates one server. But this store is linearizable: every read must see the latest
# write.
#
# The lesson: nobody sees a stale cart, and nothing is lost. But the shop is closed to the customers
# of the isolated server until the partition heals. The report shows how long that took and how many
# additions failed. Each of them is a lost sale. Whether that is better than a cart that is briefly
# incomplete is a business decision, which no store can make.
name: the cart that is closed
seed: 1
duration: 12s
expected: [fail availability of writes of minority during faults at least 90%]
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: set, clients: 6, rate: 60, mix: {add: 50, read: 50}}
timeline:
  - {at: 3s, isolate: n1, name: cable}
  - {at: 7s, heal: cable}
expect:
  - no acknowledged write lost
  - elements seen within 2s after faults
  - availability of writes of minority during faults at least 90%   # additions to the cart
