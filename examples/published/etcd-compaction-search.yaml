# One etcd member crashes while clients write, compact and watch. This experiment fails.
#
# The seed chooses the faults and settings, so some runs pass. README.md describes what it finds.
#     sever run etcd-compaction-search.yaml --virtual --time 10m --keep-going
#
# Needs (Debian): etcd-server python3
name: etcd, compactions and random crashes
duration: 12s
requires: ["etcd --version | grep -F 3.4.23"]
expected: [fail checks pass]
vars:
  batch_interval: [100ms, 1s]
  compaction_batch: [1, 3]
  compactions: [1, 4]
cluster:
  network: lab
  system: client
  nodes: 1
  command: >-
    etcd --data-dir {dir}/data --logger zap --heartbeat-interval 20 --election-timeout 100
    --listen-client-urls http://{address}:2379 --advertise-client-urls http://{address}:2379
    --backend-batch-interval {var.batch_interval}
    --experimental-compaction-batch-limit {var.compaction_batch}
  ports: {client: 2379}
  peers: http://{address}:2379
  client:
    command: [./etcd_client.py, "http://{address}:2379", "{peers}",
              change=15, watch=4, "compact={var.compactions}"]
    shared: true
workload: {kind: register, clients: 1, rate: 5}
nemesis: {faults: [kill], interval: 200ms, quiet: 1s}
timeline:                   # A violation counts even if it happens without faults too.
  - {at: end, check: {command: ["{experiment_dir}/etcd_check.py", "{dir}"], needs_fault: true}}
  # The first check proves little unless a watch has delivered events.
  - {at: end, check: [grep, -rqF, --include=clients.log, '"events"', "{dir}"]}
expect:
  - linearizable
