# NeDB, an embedded database for Node.js, under random kills and disk errors. Version 0.8.6 fails.
#
# It rewrites its file in place whenever it starts. If it ends at that moment, all documents are
# lost. Here a kill or a failed write ends it, whereas the report calls process.exit():
# https://github.com/louischatriot/nedb/issues/92
#     NODE_PATH=$PWD/node_modules sever run nedb-search.yaml --virtual --env NODE_PATH --time 10m
#
# There are no power losses, because NeDB does not promise to sync each write.
#
# Needs (npm): nedb@0.8.6
name: nedb, random kills and disk errors
duration: 8s
requires: [node -p 'require("nedb/package.json").version' | grep -Fx 0.8.6]
expected: [fail no acknowledged write lost]
cluster:
  network: lab
  nodes: 1
  command: node {experiment_dir}/nedb-server.js {address}
  system: client
  client:
    add: {put: "http://{address}:8080/{value}"}
    final: {get: "http://{address}:8080/"}
    ready: {get: "http://{address}:8080/"}
workload: {kind: set, clients: 1, rate: 10}
nemesis: {faults: [kill, disk-full, disk-error], interval: 200ms, quiet: 1s}
expect:
  - no acknowledged write lost
