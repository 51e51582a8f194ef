# PostgreSQL: the anomalies that each isolation level allows.
#
# No fault is injected. Clients run transactions that read lists and append to them. At the default
# level, read committed, each statement sees what was committed when it began. Two transactions can
# each miss the other's writes, or see only half of them. The report shows a shortest dependency
# cycle, in which each transaction must have come before the next. At the serializable level the
# server aborts one transaction of such a cycle, and all others fit one order.
#     sever run isolation.yaml                                                        # fail
#     sever run isolation.yaml -- -c default_transaction_isolation='repeatable read'  # fail: write skew
#     sever run isolation.yaml -- -c default_transaction_isolation=serializable       # pass
name: postgres, isolation levels
seed: 1
duration: 5s
expected: [fail transactions fit serializable]
cluster:
  network: lab
  system: postgres
  nodes: 1
  user: postgres                  # PostgreSQL does not run as root
  files: [postgresql.conf, pg_hba.conf]
  init: [initdb, --pgdata, "{dir}/main", --username, postgres, --auth, trust, --no-sync]
  command: [postgres, -D, "{dir}/main",
            -c, "config_file={dir}/postgresql.conf", -c, synchronous_standby_names=, -c, fsync=off]
  ports: {client: 5432}
  ready: {within: 3m}
workload: {kind: list-append, clients: 8, keys: 3, rate: 1000}
expect:
  - transactions fit serializable
