name: Sentinel loses writes in a failover
duration: 12s
cluster:
  compose: compose.yaml
  system: redis
  ports: {client: 6379, sentinel: 26379}
  without_clients: {s1: voting, s2: voting, s3: voting}
  leader: "role:master"
  ready: {within: 60s}
workload: {kind: set, clients: 2, rate: 10, sentinel: sentinel}
nemesis: {faults: [partition], interval: 3s}
expect: [no acknowledged write lost]
