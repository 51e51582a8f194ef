# Three servers stay available during a partition.
#
# From 3 s to 8 s a network partition separates one server from the other two. Both sides have
# clients throughout.
#
# The lesson: the CAP theorem forces a choice between consistency and availability during a
# partition, and apkv chooses availability. Every server responds from its own copy, so no client
# waits. The price is that the two sides diverge, and a read can miss a write that was acknowledged
# elsewhere. Add `linearizable` to the expectations, and the report shows such a stale read. After
# the partition heals, the servers exchange what they missed and agree again. This is eventual
# consistency.
#
# To see the other choice, in which the minority refuses requests, run `sever lesson quorum`.
name: split brain with three that go on
seed: 1
duration: 12s
cluster:
  system: apkv
  nodes: 3
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload:
  kind: register
  clients: 6                # two for each server, so both sides have clients
  keys: 3
  rate: 200
timeline:
  - {at: 3s, isolate: n1, name: brain}
  - {at: 8s, heal: brain}
expect:
  - availability of majority during faults at least 90%
  - availability of minority during faults at least 90%
  - 99% of writes of minority within 200ms during faults    # no write waits for the other side
