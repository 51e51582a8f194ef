# etcd: random faults during compactions and defragmentations, with drawn settings.
#
# The nemesis runs an operator's commands on members of its choice, and aims faults into them. Each
# seed also draws how often etcd takes a snapshot, and how it batches writes to its database.
#
# To try 30 seeds, and see which settings any failures share:
#     sever run examples/etcd/operations.yaml --virtual --search 30 --keep-going
name: etcd, random operations and settings
duration: 36s
requires: [command -v etcdctl]
vars:
  snapshot_count: [10, 100, 100000]
  batch_interval: [10ms, 100ms, 1s]
  compaction_batch: [10, 1000]
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: >-
    etcd --name {name} --data-dir {dir}/data --initial-cluster {peers} --pre-vote
    --listen-peer-urls http://{address}:2380 --initial-advertise-peer-urls http://{address}:2380
    --listen-client-urls http://{address}:2379,http://127.0.0.1:2379
    --advertise-client-urls http://{address}:2379
    --snapshot-count {var.snapshot_count} --backend-batch-interval {var.batch_interval}
    --experimental-compaction-batch-limit {var.compaction_batch}
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  leader: "role:leader"
  ready: {within: 30s}
workload: {kind: register, clients: 6, keys: 3, rate: 60}
nemesis:
  interval: 2s              # a little longer than etcd's election timeout
  quiet: 12s
  commands:
    defragment: etcdctl defrag
    compact:                # It discards the history before the current revision.
      - sh
      - -c
      - etcdctl compaction --physical $(etcdctl get any -w fields | sed -n 's/^"Revision" . //p')
expect:
  - linearizable
  - no node crashes
  - all nodes come back
  - serves again
