# These clients are not cut off with their node. When the leader is isolated, its clients lose it
# and turn to the next node, so most operations are still answered. It also runs in sever sim.
name: failover
duration: 12s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: register, clients: 6, timeout: 300ms, failover: true, side: majority}
timeline:
  - {at: 2s, isolate: leader, for: 7s}
expect:
  - linearizable
  - availability during faults at least 75%
  - recovers within 2s
