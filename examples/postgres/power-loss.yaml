# PostgreSQL: a power loss loses acknowledged commits only with `synchronous_commit=off`.
#
# By default, a commit returns when its record in the write-ahead log has been synced. With
# `synchronous_commit=off` it returns at once, and a background process syncs the log a few times a
# second. The database recovers in both cases, but the second one loses the latest commits.
#     sever run power-loss.yaml                                # pass
#     sever run power-loss.yaml --set synchronous_commit=off   # fail
#     sever test power-loss.yaml                               # checks both verdicts
#
# Needs (Debian): postgresql
name: postgres, power loss
duration: 10s
vars: {synchronous_commit: "on", verdict: pass}
matrix:
  - {}
  - {synchronous_commit: "off", verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
cluster:
  network: lab
  system: postgres
  nodes: 1
  user: postgres                  # PostgreSQL does not run as root
  files: [postgresql.conf, pg_hba.conf]
  init: [initdb, --pgdata, "{dir}/main", --username, postgres, --auth, trust, --no-sync]
  command: [postgres, -D, "{dir}/main", -c, "config_file={dir}/postgresql.conf",
            -c, synchronous_standby_names=, -c, "synchronous_commit={var.synchronous_commit}"]
  ports: {client: 5432}
  leader: "role:primary"
  ready: {within: 3m}
workload: {kind: set, clients: 3, rate: 100, timeout: 5s}
timeline:
  - {at: 2s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
