# etcd: random faults.
#
# This file has no timeline. Each seed draws its own partitions, crashes, pauses, delays, packet loss
# and broken connections, which all end before the quiet time. etcd should pass with every seed.
#
# To try 30 seeds, two at a time:
#     sever run examples/etcd/chaos.yaml --search 30 --jobs 2
name: etcd, random faults
duration: 30s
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
            --pre-vote]
  ports: {client: 2379, peer: 2380}
  peers: "{name}=http://{address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 30s}
workload:
  kind: register
  clients: 6
  keys: 3
  rate: 60
nemesis:
  interval: 2s              # a little longer than etcd's election timeout
  quiet: 12s
expect:
  - linearizable
  - no node crashes
  - all nodes come back
  - recovers within 10s
