# ZooKeeper: an isolated follower can serve stale reads.
#
# From 5 s to 15 s a network partition isolates a follower. The other two servers have a quorum and
# keep accepting writes. The follower notices only after syncLimit ticks of silence, which is 5 s
# here. Until then it keeps its clients.
#
# Their writes block, because all writes go through the leader. Their reads do not, because every
# server serves reads from its own memory. That makes ZooKeeper fast, but a read can be stale. A
# client that needs the latest value calls `sync` first, which contacts the leader. During a
# partition it then gets no response instead of a stale one. client.py does this. Add --set sync=0
# to skip the sync. "linearizable" then fails, and the report shows a read that missed an
# earlier write.
#
# This example needs the Debian packages zookeeper and python3-kazoo.
name: zookeeper, stale read
seed: 1
duration: 25s
vars: {sync: 1}
requires: [test -e /usr/share/java/zookeeper.jar, /usr/bin/python3 -c 'import kazoo']
cluster:
  network: lab
  system: client
  client:
    command: [./client.py, "{address}:2181"]
    environment: {SYNC: "{var.sync}"}
    answers: [role]
    shared: true                  # one process for all clients of a server, as Python starts slowly
  nodes: 3
  files: [zoo.cfg, myid]
  command: [java, -Xmx256m, -cp, "/etc/zookeeper/conf:/usr/share/java/*",
            org.apache.zookeeper.server.quorum.QuorumPeerMain, "{dir}/zoo.cfg"]
  ports: {client: 2181}
  ready: {within: 60s}
workload:
  kind: register
  clients: 12
  rate: 120
  timeout: 3s
  mix: {read: 80, write: 10, cas: 10}
timeline:
  - {at: 5s, isolate: follower, name: cable}
  - {at: 15s, heal: cable}
expect:
  - linearizable
  - minority stops within 1s
  - recovers within 10s
