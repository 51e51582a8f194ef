# etcd: a lock has two holders once its lease expires. This experiment fails.
#
# Clients work for 10 s under a lock, and renew its lease meanwhile. The clients of an isolated
# member cannot renew, so the majority gives their locks to others while they are still working.
# No lock with a lease can prevent that (https://github.com/etcd-io/etcd/issues/11457).
#
# The fencing tokens still rise, so a resource that rejects older tokens would be safe.
name: etcd, a lock expires
seed: 1
duration: 12s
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
workload: {kind: lock, clients: 18, keys: 12, rate: 50, hold: 10s, lease: 3s}
timeline:
  - {at: 2s, isolate: follower, for: 8s}
expect:
  - mutual exclusion
  - mutual exclusion within leases            # etcd does not take a lock away early
  - tokens rise
expected: [fail mutual exclusion]
