# etcd: a slow leader slows the whole cluster. This experiment fails.
#
# The leader still sends its heartbeats, so nobody replaces it, and every request waits for it.
# A slow follower delays only its own clients, which are a third of all.
#     sever run slow-node.yaml                       # fail
#     sever run slow-node.yaml --set slow=follower   # pass
#
# Needs (Debian): etcd-server
name: etcd, slow node
duration: 10s
vars: {slow: leader, verdict: fail 55% of operations within 25ms during faults}
matrix:
  - {}
  - {slow: follower, verdict: pass}
expected: ["{var.verdict}"]
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd", --initial-cluster, "{peers}",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379",
            --advertise-client-urls, "http://{address}:2379"]
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  leader: "role:leader"
  ready: {within: 30s}
workload: {kind: register, clients: 6, rate: 42}
timeline:
  - {at: 2s, cpu: "{var.slow} 5%", for: 6s}
expect:
  - 55% of operations within 25ms during faults
  - terms rise by at most 0
  - linearizable
