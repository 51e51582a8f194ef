# MariaDB Galera: a node is isolated.
#
# All three nodes accept writes. From 4 s to 18 s a network partition isolates n1. A write is
# acknowledged once every member of the cluster has received it, so at first both sides block. After
# 5 s (evs.suspect_timeout) each side counts its members. n2 and n3 have a quorum, so they continue
# without n1 and complete the waiting writes. n1 has none and refuses requests with "WSREP has not
# yet prepared node for application use". After the partition heals, it catches up and serves again.
#
# That refusal is error 1047, which means that nothing was written. A write that n1 had in progress
# when it was isolated ends with error 1180. Its outcome is unknown, so the final read may or may
# not contain it.
#
# The lesson: as in ../split-brain, the quorum prevents a split brain. Without it, n1 continues
# alone. Both sides acknowledge writes and never merge again, so each lacks half of the acknowledged
# writes:
#     sever run node-isolated.yaml --set ignore_quorum=true    # fail
#     sever test node-isolated.yaml                            # checks both verdicts
#
# This example needs the Debian packages mariadb-server, galera-4 and rsync. The nodes copy their
# data from each other, so they start one by one, which takes a minute.
name: galera, node isolated
seed: 1
duration: 30s
vars: {ignore_quorum: "false", verdict: pass, minority: pass, availability: pass}
matrix:
  - {}
  - ignore_quorum: "true"
    verdict: fail no acknowledged write lost
    minority: fail minority stops within 1s
    availability: fail availability of minority during faults at most 5%
expected: ["{var.verdict}", "{var.minority}", "{var.availability}"]
requires: [command -v mariadb, command -v rsync, test -e /usr/lib/galera/libgalera_smm.so]
cluster:
  network: lab
  system: galera
  nodes: 3
  user: mysql                             # if it runs as root, its rsync cannot read the data
  files: [galera.cnf]
  init: [mariadb-install-db, "--defaults-file={dir}/galera.cnf"]
  command: [/usr/sbin/mariadbd, "--defaults-file={dir}/galera.cnf"]
  overrides:                              # n1 bootstraps the cluster, so do not restart it
    n1:
      command: [/usr/sbin/mariadbd, "--defaults-file={dir}/galera.cnf", --wsrep-new-cluster,
                "--wsrep-provider-options=pc.ignore_quorum={var.ignore_quorum}"]
  start: one by one
  peers: "{address}"
  ready: {within: 180s}
audit: {replicated: true, within: 30s}
workload:
  kind: set
  clients: 6
  rate: 12
  timeout: 10s                            # longer than the 5 s for which both sides block
timeline:
  - {at: 4s, isolate: n1, name: cable}
  - {at: 18s, heal: cable}
expect:
  - no acknowledged write lost
  - minority stops within 1s
  - recovers within 10s
  - availability of majority during faults at least 20%
  - availability of minority during faults at most 5%
