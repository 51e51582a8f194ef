# The old picture: stale reads from a cache.
#
# A user changes a profile picture, sees the new one, reloads, and sees the old one
# again. Nothing is broken. Each server has two caches in front of it, which take turns and keep a
# value for 2 s.
#
# The lesson: the store is linearizable, but the caches return older values. `linearizable` fails,
# as it would with any cache that is not invalidated. A time to live is still a guarantee, because
# it bounds the staleness. "At most 1s behind" fails, and the report shows how stale the oldest read
# was and for how long a reader saw a value that it had already seen replaced. "At most 3s behind"
# passes. If you change the 2 below to 0, the reads are as consistent as the store.
name: the old picture
seed: 1
duration: 8s
requires: [test -x /usr/bin/python3]
expected: [fail reads at most 1s behind]
cluster:
  nodes: 3
  system: client
  client: {command: [./cache.py, "2", ./driver.py, "{address}", "{port.client}"], shared: true}
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 6, keys: 3, rate: 200, mix: {read: 98, write: 2}}
expect:
  - reads at most 1s behind
