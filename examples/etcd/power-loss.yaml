# etcd: all nodes lose power at once, and no acknowledged write is lost.
#
# etcd syncs its write-ahead log on a majority before it responds. The workload appends to strings,
# so a lost write would be missing from every later read.
#     sever run power-loss.yaml                        # pass
#     sever run power-loss.yaml -- --unsafe-no-fsync   # does not pass
#
# Needs (Debian): etcd-server
name: etcd, power loss
duration: 15s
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
workload: {kind: kv, clients: 3, rate: 60}
timeline:
  - {at: 2s, power-off: {node: all, torn: true}, for: 100ms}
expect:
  - linearizable
  - no node crashes
