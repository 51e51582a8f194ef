# etcd: transactions run while the leader is isolated.
#
# Clients read lists and append to them, several in one transaction. From 2 s to 9 s a network
# partition isolates the leader. The transactions are optimistic and hold no locks. Each reads its
# keys, computes the new values, and writes them only if no key has changed since (a txn that
# compares each mod_revision). If a key has changed, the transaction aborts and the client is
# notified. Clients of the isolated leader can neither read nor commit, because both need a quorum.
#
# All committed transactions therefore fit one order, in which each comes after those that ended
# before it began. This is strict serializability, the strongest isolation level. The anomalies of
# examples/postgres/isolation.yaml do not occur here with any setting.
name: etcd, transactions
seed: 1
duration: 12s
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
workload: {kind: list-append, clients: 6, keys: 3, rate: 60}
timeline:
  - {at: 2s, isolate: leader, name: cable}
  - {at: 9s, heal: cable}
expect:
  - transactions fit strict-serializable
  - new leader within 6s    # an election takes up to 2 s, and a split vote repeats it
