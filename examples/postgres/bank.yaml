# PostgreSQL: lost updates create and destroy money.
#
# Five accounts hold 100 each, and clients transfer small amounts between them. Like a typical
# application, a transfer reads both balances, computes the new ones and writes them. No fault is
# injected.
#
# The lesson: at PostgreSQL's default isolation level, read committed, two transfers can read the
# same balance before either writes it. The second then overwrites the first. This is a lost update,
# and a read of all accounts finds more or less than 500. The experiment passes with a stronger
# isolation level:
#     sever run bank.yaml -- -c default_transaction_isolation='repeatable read'
#
# At that level the server aborts the second transfer. The price of the stronger level is that the
# application has to retry some transactions.
name: postgres, a bank    # isolation.yaml shows what "repeatable read" still allows
seed: 1
duration: 5s
expected: [fail balances add up]
cluster:
  network: lab
  system: postgres
  nodes: 1
  user: postgres                  # PostgreSQL does not run as root
  files: [postgresql.conf, pg_hba.conf]
  init: [initdb, --pgdata, "{dir}/main", --username, postgres, --auth, trust, --no-sync]
  command: [postgres, -D, "{dir}/main",
            -c, "config_file={dir}/postgresql.conf", -c, synchronous_standby_names=, -c, fsync=off,
            -c, deadlock_timeout=10ms]   # by default, a deadlock blocks clients for a second
  ports: {client: 5432}
  ready: {within: 3m}
workload: {kind: bank, clients: 8, keys: 5, rate: 1000}
expect:
  - balances add up
