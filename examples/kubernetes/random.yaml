# Random faults on the raftkv StatefulSet of raftkv.yaml.
#
# Each seed draws its own partitions, pauses and packet loss. To try seeds for ten minutes:
#     sever run random.yaml --time 10m
#
# You can add `kill` to the faults. Make the quiet time several minutes long then, because kubelet
# waits longer before each restart of a container.
name: random faults on Kubernetes
duration: 25s
cluster:
  kubernetes: statefulset/db
  system: raftkv
  ports: {client: 6379}
workload: {kind: register, clients: 6, keys: 3, rate: 100}
nemesis:
  faults: [partition, pause, loss]
  interval: 1s
  quiet: 8s
expect:
  - linearizable
  - no node crashes
  - recovers within 7s
