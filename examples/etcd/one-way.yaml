# etcd: an asymmetric partition drops the traffic from the leader to one follower.
#
# From 3 s to 11 s one follower receives nothing from the leader. All other links work, so every
# member still hears that follower. It times out and starts elections. Without --pre-vote, it raises
# its term after each failed election. The others ignore it, because they still hear the leader.
# When the partition heals, its first reply to the leader carries the higher term, and a healthy
# leader has to step down.
#
# With --pre-vote, the follower first asks whether it could win. It is rejected and keeps its term.
# The only effect is that it falls behind and its clients wait.
#
# To see the disruption, turn pre-vote off:
#     sever run examples/etcd/one-way.yaml -- --pre-vote=false
name: etcd, one-way cut
seed: 1
duration: 21s
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379,http://127.0.0.1:2379",
            --advertise-client-urls, "http://{address}:2379",
            --initial-cluster, "{peers}", --initial-cluster-state, new,
            --initial-cluster-token, etcd-cluster-1,
            --pre-vote]
  ports: {client: 2379, peer: 2380}
  peers: "{name}=http://{address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 30s}
workload:
  kind: register
  clients: 6
  keys: 3
  rate: 30                  # a response may take 200 ms before the next operation is due
timeline:
  - {at: 3s, cut: "leader->follower", name: one-way}
  - {at: 11s, heal: one-way}
expect:
  - linearizable
  - terms rise by at most 0 during faults
  - terms rise by at most 1 after faults
  - recovers within 10s
  - availability during faults at least 45%
