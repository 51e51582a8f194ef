# Redis with Sentinel: acknowledged writes are lost on the minority side.
#
# From 4 s to 16 s a network partition isolates the master's machine, with its sentinel and some
# clients. After a second the other two sentinels agree that the master is down, and promote a
# replica. (Sometimes each votes for itself, and they retry 4 s later.) The old master does not know
# this. It keeps acknowledging writes throughout the partition, and afterwards until a sentinel
# reconfigures it. This is a split brain. It then becomes a replica of the new master and copies its
# data, which discards every write that it acknowledged since the partition began.
#
# This experiment expects the loss. min-replicas.yaml shows how to limit it.
name: redis, sentinel
seed: 1
duration: 24s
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
workload:
  kind: set
  clients: 6
  rate: 60                  # the isolated master gets 20 writes per second
  sentinel: sentinel
timeline:
  - {at: 4s, isolate: leader, name: machine}
  - {at: 16s, heal: machine}
expect:
  - acknowledged writes lost at least 120     # at least half of those sent during the partition
  - new leader within 10s
  - availability of minority during faults at least 50%
