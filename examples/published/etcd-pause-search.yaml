# Three etcd members under random pauses, slow links and slow disks, with frequent snapshots.
#
# etcd 3.5.16 has rare races that these faults can cause, but almost all seeds pass. If a
# defragmentation overwrites a snapshot (etcd 20271), the member can panic at its next start.
#     sever run etcd-pause-search.yaml --virtual --time 10m
#
# Needs (Debian 13): etcd-server etcd-client
name: etcd, random pauses and delays
duration: 30s
requires: ["etcd --version | grep -F 3.5.16", command -v etcdctl]
vars:
  election_timeout: [500, 1000]
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: >-
    etcd --name {name} --data-dir {dir}/data --initial-cluster {peers}
    --listen-peer-urls http://{address}:2380 --initial-advertise-peer-urls http://{address}:2380
    --listen-client-urls http://{address}:2379 --advertise-client-urls http://{address}:2379
    --election-timeout {var.election_timeout}
    --snapshot-count 5 --experimental-snapshot-catchup-entries 2
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  leader: "role:leader"
workload: {kind: register, clients: 9, keys: 2, rate: 30, timeout: 3s}
nemesis:
  faults: [pause, delay, partition, kill, slow-disk]
  interval: 1s
  quiet: 3s
  commands:
    defragment: etcdctl --endpoints {address}:2379 defrag
expect:
  - linearizable
