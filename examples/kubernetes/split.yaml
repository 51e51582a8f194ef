# A partition isolates the leader of a raftkv StatefulSet.
#
# Run these commands in this directory, on a cluster that has the image from `make image`:
#     kubectl apply -f sever.yaml -f raftkv.yaml
#     sever run split.yaml                                  # passes, and can be repeated
#     kubectl set env statefulset/db BUG=half-quorum
#     kubectl delete pod -l app=db
#     sever run split.yaml                                  # fails with a split brain
#
# Sever uses kubectl's current context and namespace. The clients run in a pod inside the cluster.
# However a run ends, it leaves the pods running and connected.
name: split brain on Kubernetes
seed: 1
duration: 14s
cluster:
  kubernetes:
    pods: statefulset/db        # Its pods db-0, db-1 and db-2 are the nodes.
    services: true              # The clients use the pods' ClusterIPs, as the servers do.
  system: raftkv
  ports: {client: 6379}
workload: {kind: register, clients: 9, keys: 3, rate: 100}
timeline:
  - {at: 3s, isolate: leader}
  - {at: 8s, heal: all}
expect:
  - linearizable
  - minority stops within 2s
  - new leader within 3s
  - recovers within 5s
