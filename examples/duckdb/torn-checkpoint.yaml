# DuckDB 2.0.0: one torn write during a checkpoint leaves a database that cannot be opened.
#
# A checkpoint overwrites a metadata block of 256 KiB in place, although the previous checkpoint
# still uses it. The block has one checksum, so a torn write destroys both checkpoints. Sever found
# this with random.yaml, and DuckDB's maintainers have not confirmed it.
#     npm install @duckdb/node-api@2.0.0-r.1
#     sever run torn-checkpoint.yaml --virtual --out failed    # fail
#     sever debug failed --export files
#     (cd files/after && node ../../server.js 4KB)             # fails without Sever too
#
# Needs (npm): @duckdb/node-api@2.0.0-r.1, here or in NODE_PATH (with --env NODE_PATH)
name: duckdb, torn checkpoint
duration: 3s
seed: 3
requires: [node -p 'require("@duckdb/node-api").version()' | grep -Fx v2.0.0]
expected: [fail no node crashes]
cluster:
  network: lab
  nodes: 1
  command: node {experiment_dir}/server.js 4KB
  system: client
  client:
    add: {get: "http://{address}:8080/add/{value}"}
    read: {get: "http://{address}:8080/all"}
workload: {kind: set, clients: 1, rate: 20}
timeline:
  - {at: 1s, power-off: {node: n1, torn: true, during: sync}, for: 500ms}
expect:
  - no node crashes
  - no acknowledged write lost
