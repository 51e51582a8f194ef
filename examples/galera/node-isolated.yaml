# MariaDB Galera: a node is isolated.
#
# All three nodes accept writes. From 4 s to 18 s a network partition isolates n1. A write is
# acknowledged once every member of the cluster has received it, so at first both sides block. After
# 5 s (evs.suspect_timeout) each side counts its members. n2 and n3 have a quorum, so they continue
# without n1 and complete the waiting writes. n1 has none and refuses requests with "WSREP has not
# yet prepared node for application use". After the partition heals, it catches up and serves again.
#
# Sever has no MariaDB driver, so each operation is a shell command. Errors 1047 and 1213 mean that
# nothing was written. A write that n1 had in progress when it was isolated ends with error 1180.
# Its outcome is unknown, so the final read may or may not contain it.
#
# The lesson: as in ../split-brain, the quorum prevents a split brain. Without it, n1 continues
# alone. Both sides acknowledge writes and never merge again, so each lacks half of the acknowledged
# writes:
#     sever run node-isolated.yaml -- --wsrep-provider-options=pc.ignore_quorum=true      # fail
#
# This example needs the Debian packages mariadb-server, galera-4 and rsync. The nodes copy their
# data from each other, so they start one by one, which takes a minute.
name: galera, node isolated
seed: 1
duration: 30s
requires: [command -v mariadb, command -v rsync]
cluster:
  network: lab
  system: client
  client:
    ready: mariadb -h {address} -Ne 'show status like "wsrep_local_state_comment"' | grep Synced
    setup: mariadb -h {address} -e 'create table if not exists test.s (n bigint primary key)'
    add: mariadb -h {address} -e 'insert into test.s values ({value})'
    final: mariadb -h {address} -Ne 'set wsrep_sync_wait = 1; select n from test.s'
    refused: ERROR (1047|1213|2002)       # 2002 means that the connection failed
  nodes: 3
  user: mysql                             # if it runs as root, its rsync cannot read the data
  files: [galera.cnf]
  init: [mariadb-install-db, "--defaults-file={dir}/galera.cnf"]
  command: [/usr/sbin/mariadbd, "--defaults-file={dir}/galera.cnf"]
  overrides:                              # n1 bootstraps the cluster, so do not restart it
    n1: {command: [/usr/sbin/mariadbd, "--defaults-file={dir}/galera.cnf", --wsrep-new-cluster]}
  start: one by one
  ports: {client: 3306}
  peers: "{address}"
  ready: {within: 180s}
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
