# The CAP theorem, on a store that stays available.
#
# At 3 s a network partition isolates one of three servers. Both sides have clients. As in
# `sever lesson wish`, the experiment expects both consistency (every read sees the latest write,
# which is called linearizability) and availability (every server responds). Only the store is
# different.
#
# The lesson: apkv responds on both sides, so it is available. But the sides diverge, so it is not
# linearizable, and the report shows a stale read. On a healthy network, a value is stale only until
# the write reaches the other servers. During a partition there is no such limit.
name: the impossible wish, available
seed: 1
duration: 12s
expected: [fail linearizable]
cluster:
  system: apkv
  nodes: 3
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 6, keys: 3, rate: 200}
timeline:
  - {at: 3s, isolate: n1, name: cable}                      # P: a partition
  - {at: 8s, heal: cable}
expect:
  - linearizable                                            # C: consistency
  - availability of minority during faults at least 90%     # A: availability
