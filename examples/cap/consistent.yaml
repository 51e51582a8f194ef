# The CAP theorem, on a store that stays consistent.
#
# At 3 s a network partition isolates one of three servers. Both sides have clients. The experiment
# expects both consistency (every read sees the latest write, which is called linearizability) and
# availability (every server responds).
#
# The lesson: the CAP theorem says that no store can provide both during a partition. A server that
# responds without hearing from the other side must sometimes return a stale value. raftkv stays
# linearizable, so its minority refuses requests, and availability fails. `sever lesson stale` runs
# the same experiment on a store that always responds. There, linearizability fails.
name: the impossible wish, consistent
seed: 1
duration: 12s
expected: [fail availability of minority during faults at least 90%]
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: register, clients: 6, keys: 3, rate: 200}
timeline:
  - {at: 3s, isolate: n1, name: cable}                      # P: a partition
  - {at: 8s, heal: cable}
expect:
  - linearizable                                            # C: consistency
  - availability of minority during faults at least 90%     # A: availability
