# MariaDB: with a binary log, a power loss loses acknowledged commits unless `sync_binlog` is 1.
#
# InnoDB syncs a transaction when it is prepared, and the binary log then records that it is
# committed. With `sync_binlog=0`, which is the default, that record is not synced. After a power
# loss, recovery rolls back each prepared transaction that the binary log lacks.
#     sever run power-loss.yaml                       # pass
#     sever run power-loss.yaml --set sync_binlog=0   # fail
#     sever test power-loss.yaml                      # checks both verdicts
#
# Needs (Debian): mariadb-server
name: mariadb, power loss
duration: 24s
vars: {sync_binlog: 1, verdict: pass}
matrix:
  - {}
  - {sync_binlog: 0, verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
requires: [command -v mariadb-install-db]
cluster:
  network: lab
  system: mariadb
  nodes: 1
  user: mysql                     # MariaDB does not run as root
  init: [mariadb-install-db, --no-defaults, "--datadir={dir}/main", --innodb-log-file-size=8M]
  command: [/usr/sbin/mariadbd, --no-defaults, "--datadir={dir}/main", --socket=mariadb.sock,
            --innodb-log-file-size=8M, --skip-grant-tables, --skip-name-resolve, --log-bin=binlog,
            "--sync-binlog={var.sync_binlog}"]
  ready: {within: 3m}
workload: {kind: set, clients: 3, rate: 20, timeout: 5s}
timeline:                         # a single power loss may come at a harmless moment
  - {at: 2s, power-off: all, for: 100ms}
  - {at: 9s, power-off: all, for: 100ms}
  - {at: 16s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
