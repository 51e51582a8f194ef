# The former master returns as the replica of an address at which nothing listens.
name: fenced master
duration: 7s
cluster:
  network: lab
  system: redis
  nodes: 2
  ports: {client: 6379}
  command: redis-server --protected-mode no --repl-diskless-sync-delay 0
  overrides: {n2: {command: "redis-server --protected-mode no --replicaof {address.n1} 6379"}}
workload: {kind: set, clients: 2, rate: 20, failover: true}
timeline:
  - {at: 2s, kill: n1}
  - {at: 3s, run: {node: n2, command: redis-cli replicaof no one}}
  - {at: 4s, restart: {node: n1, command: redis-server --protected-mode no --replicaof 127.0.0.1 1}}
expect: [all nodes come back, serves again]
