# One etcd member loses an acknowledged write in a power loss. This experiment fails in some runs.
#
# `sever shrink` wrote it from a failed run of etcd-search.yaml, which describes the bug.
#     sever run etcd-14370.yaml --search 10
#
# Needs (conda-forge): etcd=3.4.16
name: "etcd, random disk faults"
seed: 3
duration: 6.912s
replay: true
cluster:
  network: lab
  system: etcd
  nodes: 1
  command: [etcd, "--data-dir", "{dir}/default.etcd", "--heartbeat-interval", 20, "--election-timeout", 100, "--listen-client-urls", "http://{address}:2379", "--advertise-client-urls", "http://{address}:2379"]
  ports: {client: 2379}
  leader: "role:leader"
  ready: {within: 60s}
workload:
  kind: kv
  clients: 3
  rate: 100
timeline:
  - {at: 1.039s, disk: {node: "n1", fault: slow-fsync, delay: 857ms}, for: 4.128s}
  - {at: 3.198s, power-off: "n1", for: 99ms}
expect:
  - linearizable
# These lines were added for `sever test`.
requires: ["etcd --version | grep -F 3.4.16"]
expected: [fail linearizable]
