# etcd: the leader is isolated.
#
# From 3 s to 15 s a network partition isolates the leader. An etcd leader checks that a quorum
# still responds (check-quorum, which is always on), and steps down after an election timeout
# without one. The other members elect a new leader. Clients of the isolated member can complete
# neither writes nor linearizable reads, because both need a quorum.
#
# The isolated member still serves serializable reads, which use only its local state and can be
# stale by design. To see one, start `sever wrap` with this file and run:
#     severctl lab exec n2 -- etcdctl put greeting old
#     severctl isolate n1
#     severctl lab exec n2 -- etcdctl put greeting new      # repeat this if n1 was the leader
#     severctl lab exec n1 -- etcdctl get greeting                        # an error, after 5 s
#     severctl lab exec n1 -- etcdctl get greeting --consistency=s        # old
#     severctl lab exec n2 -- etcdctl get greeting                        # new
#
# With --pre-vote, a member checks that it could win an election before it raises its term. The
# isolated member therefore returns with its old term, and healing causes no election.
name: etcd, leader isolated
seed: 1
duration: 24s
cluster:
  network: lab
  system: etcd
  nodes: 3
  command: [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379,http://127.0.0.1:2379",
            --advertise-client-urls, "http://{address}:2379",
            --initial-cluster, "{peers}", --initial-cluster-state, new,
            --initial-cluster-token, etcd-cluster-1,
            --pre-vote]
  ports: {client: 2379, peer: 2380}
  peers: "{name}=http://{address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 30s}
workload:
  kind: register
  clients: 6
  keys: 3
  rate: 30                  # a response may take 200 ms before the next operation is due
timeline:
  - {at: 3s, isolate: leader, name: cable}
  - {at: 15s, heal: cable}
expect:
  - linearizable
  - leader steps down within 5s
  - new leader within 6s                      # an election takes up to 2 s, and a split vote repeats it
  - minority stops within 1s
  - recovers within 10s
  - availability of majority during faults at least 50%
  - availability of writes of minority during faults at most 5%
  - availability of reads of minority during faults at most 5%    # the reads are linearizable
  - terms rise by at most 1 after faults      # healing does not cause repeated elections
