# SQLite: some reads fail, and later the disk turns read-only. This experiment passes.
#
# With a rollback journal, each transaction reads the database's header. SQLite fails the
# transactions that meet an error, loses no commit, and works again as soon as the disk does.
#     sever run read-error.yaml
#
# Needs (Debian): python3
name: sqlite, read errors
duration: 7s
requires: [/usr/bin/python3 -c 'import sqlite3']
cluster:
  network: lab
  system: client
  client:
    add: {put: "http://{address}:8080/{value}"}
    final: {get: "http://{address}:8080/"}
    role: {get: "http://{address}:8080/role"}
  nodes: 1
  files: [server.py]
  command: [/usr/bin/python3, "{dir}/server.py", "{dir}/set.db", delete, extra]
  ports: {client: 8080}
  ready: {within: 60s}
workload: {kind: set, clients: 2, rate: 30}
timeline:
  - {at: 1s, disk: n1 read-error 50%, for: 3s}
  - {at: 5s, disk: n1 read-only, for: 1s}
expect:
  - no acknowledged write lost
  - no node crashes
  - serves again
