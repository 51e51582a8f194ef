# Redis with Sentinel: min-replicas-to-write limits the loss of writes.
#
# The faults are those of sentinel.yaml. But this master accepts writes only while a replica has
# responded within the last second (min-replicas-to-write 1, min-replicas-max-lag 1), so it refuses
# them soon after the partition begins. Writes that it had acknowledged but not yet replicated are
# still lost. Replication is asynchronous, so these settings narrow the window but do not close it.
name: redis, min-replicas-to-write
seed: 1
duration: 24s
cluster:
  network: lab
  system: redis
  nodes: 3
  files: [replica-min.conf, sentinel.conf]
  command: [redis-server, "{dir}/replica-min.conf"]
  also: {sentinel: [redis-server, "{dir}/sentinel.conf", --sentinel]}
  overrides:
    n1: {files: [redis-min.conf, sentinel.conf], command: [redis-server, "{dir}/redis-min.conf"]}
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
  - acknowledged writes lost at most 80       # at most those of the first 4 s
  - new leader within 10s
  - minority stops within 4s
