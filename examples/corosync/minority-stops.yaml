# corosync: the minority loses its quorum and stops its service.
#
# Each of three nodes runs corosync, and service.sh runs a web server there while the node has a
# quorum. From 2 s to 10 s a network partition isolates n1. Both sides lose the token and form a new
# membership. n1 has one vote of three and stops its server, while n2 and n3 keep serving. After the
# heal, n1 joins them and serves again.
#
# The lesson: a quorum prevents a split brain, but only after the time that a node needs to notice
# the partition. Raise `token` in corosync.conf to 3000, and the minority misses its deadline.
#
# This example needs the Debian packages corosync and python3. It also needs root, because corosync
# accepts the tools of other users only if its configuration names them.
name: corosync, minority stops
duration: 18s
requires: [test "$(id -u)" = 0, command -v python3]
cluster:
  network: lab
  nodes: 3
  files: [corosync.conf, service.sh]
  command: corosync -f -c {dir}/corosync.conf
  also: {service: sh service.sh}
  private: [/run, /dev/shm]
  ports: {web: 8080}
  ready: {within: 30s}
probes:
  web: {get: "http://{address}:8080/", every: 200ms}
workload: {side: all}   # The probes reach both sides of the partition.
timeline:
  - {at: 2s, isolate: n1, for: 8s}
  - {at: 7s, check: {node: n1, command: [sh, -c, "corosync-quorumtool -s | grep 'Quorate: *No'"]}}
  - {at: end, check: {node: all, command: corosync-quorumtool -s}}
expect:
  - minority stops within 4s
  - availability of majority during faults at least 90%
  - recovers within 6s
