# One etcd member under random power losses and slow disks. This experiment fails.
#
# A cluster of one member responds while it is still saving the entry to its write-ahead log. If the
# power fails then, later reads lack that write. Larger clusters are not affected, and 3.4.23 has
# the fix: https://github.com/etcd-io/etcd/issues/14370
#
# In real time, shrink a seed whose power loss came during a slow fsync. Others rarely fail again.
#     sever run etcd-search.yaml --time 10m
#
# Needs (conda-forge): etcd=3.4.16
name: etcd, random disk faults
duration: 30s
requires: ["etcd --version | grep -F 3.4.16"]
expected: [fail linearizable]
cluster:
  network: lab
  system: etcd
  nodes: 1
  command: [etcd, --data-dir, "{dir}/default.etcd",
            --heartbeat-interval, "20", --election-timeout, "100",
            --listen-client-urls, "http://{address}:2379",
            --advertise-client-urls, "http://{address}:2379"]
  ports: {client: 2379}
  leader: "role:leader"
  ready: {within: 60s}
workload: {kind: kv, clients: 3, rate: 100}
nemesis: {faults: [power-off, slow-disk], interval: 1s, quiet: 8s}
expect:
  - linearizable
