# keepalived: two masters during a partition, and one after it.
#
# Three nodes share a floating address, and the one that holds it is the master. From 3 s to 7 s a
# network partition isolates the master. The others miss its advertisements and elect a second one.
# After the heal, the master with the lower priority gives the address up.
#
# The lesson: VRRP has no quorum, so it cannot prevent a split brain. The second expectation fails,
# and report.html shows the two masters in red. Compare this with ../corosync.
#
# This example needs the Debian packages keepalived and iproute2.
name: keepalived, split brain
duration: 11s
expected: [fail at most one leader during faults]
cluster:
  network: lab
  nodes: 3
  files: [keepalived.conf]
  command: keepalived --dont-fork --vrrp --log-console --no-syslog --use-file {dir}/keepalived.conf
  private: [/run]
  system: client
  client:
    role: ip -4 address show eth0 | grep -q 10.77.0.100 && echo leader || echo backup
timeline:
  - {at: 3s, isolate: leader, for: 4s}
expect:
  - new leader within 2s
  - at most one leader during faults
  - at most one leader within 1s after faults
