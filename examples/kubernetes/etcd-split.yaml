# A partition isolates the leader of an etcd StatefulSet, and later the new leader is paused.
#
#     kubectl apply -f sever.yaml -f etcd.yaml
#     sever run etcd-split.yaml                             # passes
name: etcd on Kubernetes
seed: 1
duration: 32s
cluster:
  kubernetes: statefulset/etcd
  system: etcd
  ports: {client: 2379}
workload: {kind: register, clients: 6, keys: 3, rate: 30}
timeline:
  - {at: 3s, isolate: leader, for: 9s}
  - {at: 17s, pause: leader, for: 4s}
expect:
  - linearizable
  - minority stops within 2s
  - no node crashes
  - recovers within 10s
