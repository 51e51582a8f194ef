# PostgreSQL with Patroni under random faults: a search finds lost commits. This experiment fails.
#
# This is the cluster of failover.yaml with asynchronous replication, which is Patroni's default,
# and without a timeline. The seed chooses the faults, so some runs pass. The first command tries
# seeds until one fails, and the second reduces that run to the few faults that lose the commits:
#
#     sever run random.yaml --time 5m
#     sever shrink RUN-DIR --time 30m
#
# The lengths of the faults grow with the interval. A failover takes more than twenty seconds here.
#
# This example needs the Debian packages patroni, python3-etcd, etcd-server and postgresql.
name: patroni, random faults
seed: 1
duration: 80s
expected: [fail no acknowledged write lost]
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
  ports: {client: 5432}
  leader: "role:primary"
  ready: {within: 90s}
  private: [/dev/shm]             # a killed PostgreSQL would leave files in the host's /dev/shm
workload:
  kind: set
  clients: 6                      # two for each node; standbys refuse writes
  rate: 60
  timeout: 4s
nemesis:
  faults: [partition]
  interval: 30s
  quiet: 10s
expect:
  - no acknowledged write lost
