# A follower falls so far behind that it needs the leader's snapshot.
#
# These servers take a snapshot after every kilobyte of log, and discard the entries that it covers.
# n3 is down from 2 s to 7 s. When it returns, no server has the entries that it missed. The leader
# sends its snapshot instead, in tiny chunks over a slow link, and then the entries that follow it.
#
# The lesson: a snapshot keeps the log short, and can take the place of the entries that it covers.
# A follower serves no reads until it has installed the whole snapshot and has caught up.
name: catching up from a snapshot
seed: 1
duration: 12s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}",
            --snapshot-bytes, 1KiB, --snapshot-chunk, 16B]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 3
  keys: 1
  rate: 15
  mix: {read: 1, write: 2}
timeline:
  - {at: 2s, kill: n3, for: 5s}
  - {at: 6.5s, delay: {link: "n3 <-> n1,n2", by: 100ms}, for: 3s}
expect:
  - linearizable
  - recovers within 2s
