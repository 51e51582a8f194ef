# An experiment for a cluster that its own script starts.
#
# start.sh knows nothing about Sever. Sever finds its three servers by their ports, and isolates
# the leader. That node must stop serving, and the cluster must behave like a single copy of the data.
name: a partition on localhost
duration: 10s
cluster:
  network: localhost
  launcher: sh start.sh
  nodes: {n1: 7001, n2: 7002, n3: 7003}
  fresh: [data]             # Each run begins without this directory. The original stays.
  system: raftkv
  leader: "role:leader"
workload: {kind: register, clients: 6, rate: 60}
timeline:
  - {at: 2s, isolate: leader, for: 5s}
expect:
  - linearizable
  - minority stops within 2s
  - serves again
