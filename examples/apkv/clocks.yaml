# A clock is set back by an hour in a last-write-wins store.
#
# One client writes and reads on one server, and the network has no faults. The clock of that server
# is an hour ahead. At 3 s it is corrected, so it jumps back.
#
# The lesson: a last-write-wins store needs timestamps to decide which write is the last. With
# wall-clock timestamps, every write of the next hour looks older than the stored value. The server
# acknowledges it and then discards it. Run this file with `-- --clock wall` to see that. By default
# the servers use a hybrid logical clock, which never falls behind a timestamp that it has seen, and
# nothing is lost.
name: a clock is set back
seed: 1
duration: 6s
cluster:
  system: apkv
  nodes: 3
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 1, keys: 3, rate: 50}
timeline:
  - {at: 3s, clock: {node: n1, offset: -1h}}
expect:
  - linearizable            # the only client must read what it last wrote
