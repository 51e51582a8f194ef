# A shopping cart that stays open during a partition.
#
# A shop keeps a cart on three apkv servers. From 3 s to 7 s a network partition isolates one of
# them. Customers on both sides add items, remove items and look at the cart.
#
# The lesson: a shop would rather sell than show an exact cart. Both sides accept changes, although
# neither sees those of the other. No change is lost, and soon after the partition heals every
# server has all of them. This is eventual consistency.
#
# Removals need care, because a server can only remove what it has seen. An item that it removes
# disappears from all servers for good. An item that was added elsewhere in the meantime stays, even
# if it is another bottle of the same milk. This conflict-free replicated data type (CRDT) is called
# an observed-remove set. A store that only compares the contents of two replicas cannot tell
# "removed here" from "added there", so it brings removed items back.
#
# Data that must be correct at every moment, such as a bank balance, belongs in a store that refuses
# requests when it has no quorum. To see what that costs this shop, run `sever lesson closed`.
name: the cart that is never closed
seed: 1
duration: 12s
cluster:
  system: apkv
  nodes: 3
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: set, clients: 6, rate: 200, mix: {add: 40, read: 40, remove: 20}}
timeline:
  - {at: 3s, isolate: n1, name: cable}
  - {at: 7s, heal: cable}
expect:
  - no acknowledged write lost                            # additions and removals on both sides
  - elements seen within 2s after faults                  # the replicas converge
  - availability of writes of minority during faults at least 90%   # the cart stays open
