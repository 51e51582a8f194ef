# One etcd member loses an acknowledged write in a power loss. This experiment fails.
#
# It was reduced by hand from a failed run of etcd-search.yaml. README.md describes the bug. The
# rate is low so that etcd is idle when its disk becomes slow.
#
# Needs (conda-forge): etcd=3.4.16
name: etcd, issue 14370
seed: 1
duration: 14s
requires: ["etcd --version | grep -F 3.4.16"]
expected: fail linearizable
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
workload: {kind: kv, clients: 1, keys: 1, rate: 2, mix: {read: 1, append: 3}}
timeline:
  - {at: 3s, disk: {node: n1, fault: slow-fsync, delay: 10s}, for: 3s}
  - {at: 5500ms, power-off: all, for: 1s}
expect:
  - linearizable
