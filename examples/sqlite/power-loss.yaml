# SQLite: which settings keep a commit through a power loss.
#
# With a write-ahead log, `synchronous=full` syncs every commit, and `normal` syncs only at
# checkpoints. With a rollback journal, a transaction commits by deleting the journal. Only `extra`
# syncs the directory after that, so that the journal cannot reappear and undo the last commit.
# The database stays intact in all three cases: the server checks its integrity at every start.
#     sever run power-loss.yaml                            # pass
#     sever run power-loss.yaml --set synchronous=normal   # fail
#     sever test power-loss.yaml                           # checks all three verdicts
#
# Needs (Debian): python3
name: sqlite, power loss
duration: 5s
requires: [/usr/bin/python3 -c 'import sqlite3']
vars: {journal: wal, synchronous: full, verdict: pass}
matrix:
  - {}
  - {synchronous: normal, verdict: fail no acknowledged write lost}
  - {journal: delete, synchronous: extra}
expected: ["{var.verdict}"]
cluster:
  network: lab
  system: client
  client:
    add: {put: "http://{address}:8080/{value}"}
    final: {get: "http://{address}:8080/"}
    role: {get: "http://{address}:8080/role"}
  nodes: 1
  files: [server.py]
  command: [/usr/bin/python3, "{dir}/server.py", "{dir}/set.db", "{var.journal}", "{var.synchronous}"]
  ports: {client: 8080}
  ready: {within: 60s}
workload: {kind: set, clients: 2, rate: 30}
timeline:
  - {at: 1s, power-off: {node: all, torn: true}, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
