# etcd: a lock that does not expire never has two holders.
#
# The price is availability. If the holder is cut off with the leader, nobody else gets that lock
# until the partition heals. lock-expires.yaml shows what happens with a lease.
name: etcd, a lock without a lease
seed: 1
duration: 11s
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: >-
    etcd --name {name} --data-dir {dir}/data --initial-cluster {peers} --pre-vote
    --listen-peer-urls http://{address}:2380 --initial-advertise-peer-urls http://{address}:2380
    --listen-client-urls http://{address}:2379 --advertise-client-urls http://{address}:2379
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  leader: "role:leader"
  ready: {within: 30s}
workload: {kind: lock, clients: 6, keys: 2, hold: 200ms}
timeline:
  - {at: 2s, isolate: leader, for: 4s}
expect:
  - mutual exclusion
  - tokens rise
  - serves again
