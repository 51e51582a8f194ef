# etcd: members are added and removed under random partitions.
#
# etcd can run only as a member, so Sever starts a node, with an empty directory, once it has been
# added. The timeline asks for two changes, and each seed draws more. The strict check is off,
# because it makes etcd refuse most changes during a partition. etcd is expected to pass with every
# seed.
#
# To try 10 seeds, five at a time:
#     sever run examples/etcd/membership.yaml --search 10 --jobs 5
name: etcd, membership changes
duration: 60s
cluster:
  network: lab
  system: etcd
  nodes: 5
  command: [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379,http://127.0.0.1:2379",
            --advertise-client-urls, "http://{address}:2379",
            --initial-cluster, "{peers}", --pre-vote, --strict-reconfig-check=false]
  ports: {client: 2379, peer: 2380}
  peers: "{name}=http://{address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 30s}
  membership:
    spares: 1
    start_when_added: true
    join: --initial-cluster-state existing
    removed_exit: 2         # etcd 3.4.23 panics if it is asked for its status after its removal.
    # The deletion goes through Raft's log, so the list that follows it is up to date.
    members: [sh, -c, "etcdctl del barrier && etcdctl member list"]
    add: etcdctl member add {name} --peer-urls http://{address}:2380
    remove: [sh, -c, "etcdctl member remove $(etcdctl member list | grep -wF {address} | cut -d, -f1)"]
workload:
  kind: register
  clients: 5
  keys: 3
  rate: 30
timeline:
  - {at: 500ms, add: n5}
  - {at: 1s, remove: {node: n1, within: 30s}}
nemesis:
  faults: [partition, membership]
  interval: 2s
  quiet: 17s
expect:
  - linearizable
  - no node crashes
  - all nodes come back
  - recovers within 15s
