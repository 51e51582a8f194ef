# etcd: a slow fsync on the leader causes an election. This experiment fails.
#
# The leader sends its heartbeats from the loop that also syncs its log. If one fsync takes longer
# than the election timeout of one to two seconds, the followers elect another leader, although the
# network is healthy. A shorter delay only slows the writes. The history stays linearizable.
#     sever run slow-fsync.yaml                     # fail
#     sever run slow-fsync.yaml --set delay=100ms   # pass
#
# Needs (Debian): etcd-server
name: etcd, slow fsync
duration: 10s
vars: {delay: 3s, verdict: fail terms rise by at most 0}
matrix:
  - {}
  - {delay: 100ms, verdict: pass}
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
workload: {kind: register, clients: 3, rate: 60}
timeline:
  - {at: 2s, disk: {node: leader, fault: slow-fsync, delay: "{var.delay}"}, for: 4s}
expect:
  - terms rise by at most 0
  - linearizable
