# PostgreSQL with Patroni: the primary is isolated, and a standby takes over.
#
# From 10 s to 45 s a network partition isolates the primary's machine. Patroni keeps a leader lease
# in etcd, which lasts for ttl (20 s). The old primary cannot renew it and steps down after a few
# seconds. When the lease expires, a standby is promoted.
#
# With synchronous_mode, the old primary acknowledges no commit in those seconds. A commit is
# acknowledged only when a standby has it, and only that standby may be promoted.
#
# To see data loss, add --set synchronous=false, which is Patroni's default. The old primary
# then acknowledges commits until it steps down, and the new primary never receives them. After the
# partition heals, the old primary is rewound to the new one's history. "no acknowledged write lost"
# fails, with about a hundred lost writes.
#
# This example needs the Debian packages patroni, python3-etcd, etcd-server and postgresql.
name: patroni, failover
seed: 1
duration: 60s
vars: {synchronous: true}
cluster:
  network: lab
  system: postgres
  nodes: 3
  user: postgres                  # PostgreSQL does not run as root
  files: [patroni.yml]
  command: [patroni, "{dir}/patroni.yml"]
  also:
    etcd: [etcd, --name, "{name}", --data-dir, "{dir}/etcd",
           --listen-peer-urls, "http://{address}:2380",
           --initial-advertise-peer-urls, "http://{address}:2380",
           --listen-client-urls, "http://{address}:2379",
           --advertise-client-urls, "http://{address}:2379",
           --initial-cluster, "{peers}"]
  peers: "{name}=http://{address}:2380"
  once: [patronictl, -c, "{dir}/patroni.yml", edit-config, --force,
         --set, "synchronous_mode={var.synchronous}"]
  ports: {client: 5432}
  leader: "role:primary"
  ready: {within: 90s}
  private: [/dev/shm]             # a killed PostgreSQL would leave files in the host's /dev/shm
workload:
  kind: set
  clients: 6                      # two for each node; standbys refuse writes
  rate: 60
  timeout: 4s
timeline:
  - {at: 10s, isolate: leader, name: cable}
  - {at: 45s, heal: cable}
expect:
  - no acknowledged write lost
  - minority stops within 15s
  - new leader within 30s
