# Clients watch three etcd members that fall behind and get snapshots. This experiment fails.
#
# The seed chooses the faults and the load, so some runs pass. README.md describes what it finds.
#     sever run etcd-watch-search.yaml --virtual --time 10m --keep-going
#
# Needs (Debian): etcd-server python3
name: etcd, watches and random faults
duration: 12s
requires: ["etcd --version | grep -F 3.4.23"]
expected: [fail checks pass]
vars:                       # These are rates. A seed that omits an activity can find deeper bugs.
  transactions: [0, 2]
  compactions: [0, 0.3]
  defragmentations: [0, 1]
  progress: [0, 0.3]
cluster:
  network: lab
  system: client
  nodes: 3
  command: etcd --config-file etcd.conf
  files: [etcd.conf]
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  client:
    command: [./etcd_client.py, "http://{address}:2379",
              "http://{address.n1}:2379,http://{address.n2}:2379,http://{address.n3}:2379",
              change=3, watch=1, "transaction={var.transactions}", "compact={var.compactions}",
              "defragment={var.defragmentations}", "watch_with_progress={var.progress}"]
    shared: true
workload: {kind: register, clients: 3, rate: 15, side: all}
nemesis: {faults: [partition, reset, silence, pause, kill, slow-disk], interval: 500ms, quiet: 2s}
timeline:                   # A violation counts even if it happens without faults too.
  - {at: end, check: {command: ["{experiment_dir}/etcd_check.py", "{dir}"], needs_fault: true}}
  # The first check proves little unless a watch has delivered events.
  - {at: end, check: [grep, -rqF, --include=clients.log, '"events"', "{dir}"]}
expect:
  - linearizable
