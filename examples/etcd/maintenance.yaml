# etcd: routine maintenance on an unreliable network.
#
# The first part does what an operator does: it compacts the key space, defragments the followers,
# and gives a new command line to a follower and then to the leader. An upgrade would name another
# program in the new command. The second part injects faults into sets of members.
#
# The output of each `run` step is in run-N.log, in the directory of its node or of the run.
name: etcd, maintenance
seed: 1
duration: 42s
requires: [command -v etcdctl]
cluster:
  network: lab
  system: etcd
  nodes: 5
  command: [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379,http://127.0.0.1:2379",
            --advertise-client-urls, "http://{address}:2379",
            --initial-cluster, "{peers}", --initial-cluster-state, new,
            --pre-vote]
  ports: {client: 2379, peer: 2380}
  peers: "{name}=http://{address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 30s}
workload:
  kind: register
  clients: 10
  keys: 3
  rate: 60
timeline:
  - {at: 2s, run: {node: follower, command: "etcdctl --endpoints {address.leader}:2379 compaction 2"}}
  - {at: 3s, run: {node: followers, command: etcdctl defrag}}

  # A member that has a data directory needs no options that begin with --initial.
  - {at: 5s, stop: follower}
  - at: 6s
    restart:
      node: follower
      command: &new [etcd, --name, "{name}", --data-dir, "{dir}/default.etcd",
                     --listen-peer-urls, "http://{address}:2380",
                     --listen-client-urls, "http://{address}:2379,http://127.0.0.1:2379",
                     --advertise-client-urls, "http://{address}:2379",
                     --pre-vote, --snapshot-count, 100]
  - {at: 9s, stop: {node: leader, within: 20s}}     # It hands over the leadership before it exits.
  - {at: 10s, restart: {node: leader, command: *new}}
  - {at: 13s, run: [sh, -c, "grep -l 'snapshot count = 100$' {dir}/n*/log"]}     # on the host

  - {at: 14s, delay: {link: "leader<->followers", by: 30ms, match: "tcp port 2380"}, for: 2s}
  - {at: 17s, split: bridge follower, for: 2s}
  - {at: 20s, split: one-way ring, for: 2s}
  - {at: 23s, split: halves, for: 2s}
  - {at: 27s, pause: majority, for: 1s}
  - {at: 31s, kill: minority}
  - {at: 33s, restart: all}
expect:
  - linearizable
  - recovers within 8s
