# DuckDB 2.0.0 under random kills, power losses and disk errors, with three checkpoint thresholds.
#
# Some seeds leave a database that cannot be opened, as torn-checkpoint.yaml explains.
#     npm install @duckdb/node-api@2.0.0-r.1
#     sever run random.yaml --virtual --time 10m
#
# Needs (npm): @duckdb/node-api@2.0.0-r.1, here or in NODE_PATH (with --env NODE_PATH)
name: duckdb, random faults
duration: 20s
requires: [node -p 'require("@duckdb/node-api").version()' | grep -Fx v2.0.0]
expected: fail
vars: {checkpoint: [4KB, 32KB, 16MB]}
cluster:
  network: lab
  nodes: 1
  command: node {experiment_dir}/server.js {var.checkpoint}
  restart: {when: 12, delay: 1s}
  system: client
  client:
    add: {get: "http://{address}:8080/add/{value}"}
    remove: {get: "http://{address}:8080/remove/{value}"}
    read: {get: "http://{address}:8080/all"}
workload: {kind: set, clients: 3, rate: 20, mix: {add: 80, remove: 20}}
nemesis: {faults: [kill, power-off, disk-full, disk-error], interval: 1s}
