# The restarted replica is still waiting for its master's data when the load ends.
name: resynchronizing replica
duration: 5s
cluster:
  network: lab
  system: redis
  nodes: 2
  ports: {client: 6379}
  command: redis-server --protected-mode no --repl-diskless-sync-delay 0
  overrides: {n2: {command: "redis-server --protected-mode no --replicaof {address.n1} 6379"}}
workload: {kind: set, clients: 2, rate: 20, failover: true}
timeline:
  - {at: 1s, run: {node: n1, command: redis-cli config set repl-diskless-sync-delay 9}}
  - {at: 2s, kill: n2}
  - {at: 3s, restart: {node: n2, command: "redis-server --protected-mode no --dbfilename new.rdb --replicaof {address.n1} 6379"}}
expect: [all nodes come back, serves again]
