# MySQL: a power loss loses acknowledged commits only if the server is configured not to sync them.
#
# By default, a commit returns when InnoDB's redo log and the binary log have been synced. The
# popular settings `innodb_flush_log_at_trx_commit=0` and `sync_binlog=0` leave that for later.
#     sever run power-loss.yaml                # pass
#     sever run power-loss.yaml --set sync=0   # fail
#     sever test power-loss.yaml               # checks both verdicts
#
# Needs (conda-forge): mysql-server, mysql-client
name: mysql, power loss
duration: 20s
vars: {sync: 1, verdict: pass}
matrix:
  - {}
  - {sync: 0, verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
requires: [command -v mysql, mysqld --version | grep -v MariaDB]
cluster:
  network: lab
  system: mysql
  nodes: 1
  files: [my.cnf, users.sql]
  init: [mysqld, "--defaults-file={dir}/my.cnf", --initialize-insecure]
  command: [mysqld, "--defaults-file={dir}/my.cnf", "--init-file={dir}/users.sql",
            "--innodb-flush-log-at-trx-commit={var.sync}", "--sync-binlog={var.sync}"]
  ready: {within: 3m}
workload: {kind: set, clients: 3, rate: 20, timeout: 5s}
timeline:
  - {at: 3s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
