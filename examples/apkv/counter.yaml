# Likes are counted on both sides of a partition.
#
# The clients of three servers add likes to one counter and read it. From 3 s to 7 s a network
# partition isolates one server, and both sides keep counting.
#
# The lesson: a server that always responds cannot know the current total, but it does not have to
# lose anything. A register would keep the last write of one side and discard that of the other.
# apkv stores a separate count for each server, so the sum is correct in whatever order the updates
# arrive. This is a conflict-free replicated data type (CRDT). Reads are too low during the
# partition and exact soon after it heals. The report shows how far off they were, and for how long.
# Sets such as shopping carts work the same way, with SADD and SREM instead of INCRBY.
name: a counter that both sides add to
seed: 1
duration: 12s
cluster:
  nodes: 3
  system: apkv
  command: [apkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}",
            --gossip, 50ms]                 # how often a server syncs with a peer
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: counter, clients: 6, rate: 100}
timeline:
  - {at: 3s, isolate: n1, name: brain}
  - {at: 7s, heal: brain}
expect:
  - counter adds up within 2s after faults
  - availability of minority during faults at least 90%    # the isolated server keeps serving
