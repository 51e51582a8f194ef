# Redis with Sentinel: a failover breaks transaction isolation.
#
# As in sentinel.yaml, a network partition isolates the master and some clients. A replica is
# promoted, and the old master keeps acknowledging writes. Here the clients read lists and append to
# them in transactions (WATCH, GET, MULTI, SET, EXEC). A single server executes these one at a time,
# so without the timeline they are serializable.
#
# Two masters each order their own transactions. The report shows two reads of one list that diverge
# after a common prefix (incompatible-order). All of these appends were acknowledged, but those on
# the old master are discarded when it rejoins. The history does not even satisfy read committed, a
# weak isolation level:
#     sever run transactions.yaml               # fail
name: redis, transactions
seed: 1
duration: 12s
expected: [fail transactions fit read-committed]
cluster:
  network: lab
  system: redis
  nodes: 3
  files: [replica.conf, sentinel.conf]
  command: [redis-server, "{dir}/replica.conf"]
  also: {sentinel: [redis-server, "{dir}/sentinel.conf", --sentinel]}
  overrides:
    n1: {files: [redis.conf, sentinel.conf], command: [redis-server, "{dir}/redis.conf"]}
  ports: {client: 6379, sentinel: 26379}
  leader: "role:master"
  ready: {within: 60s}
workload: {kind: list-append, clients: 6, keys: 3, rate: 200, sentinel: sentinel}
timeline:
  - {at: 2s, isolate: leader, name: machine}
  - {at: 10s, heal: machine}
expect:
  - transactions fit read-committed
