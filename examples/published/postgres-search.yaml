# PostgreSQL under random checkpoints, disk errors and power losses. Version 10.6 fails.
#
# When a checkpoint cannot sync a file, the next one tries again. That succeeds, although Linux has
# given up the pages, so recovery later skips the only other copy of them in the write-ahead log.
# The report is known as "fsyncgate": https://danluu.com/fsyncgate/
#     sever run postgres-search.yaml --virtual --time 10m
#
# Needs (conda-forge): postgresql=10.6
name: postgres, random disk errors
duration: 20s
requires: [postgres --version | grep -w 10.6]
expected: [fail no acknowledged write lost]
cluster:
  network: lab
  system: postgres
  nodes: 1
  user: nobody
  # The faulty disk holds a tablespace. The catalogs and the write-ahead log are on another disk.
  private: [/var/tmp]
  environment: {PGDATA: /var/tmp/main}
  init:
    - sh
    - -ec
    - |
      initdb --username postgres --no-locale --no-sync
      echo host all all samenet trust >>$PGDATA/pg_hba.conf
      mkdir tables
      echo "create tablespace tables location '$PWD/tables'" | postgres --single postgres
  command: [postgres, -h, "*", -k, "", -c, default_tablespace=tables, -c, shared_buffers=4MB,
            -c, dynamic_shared_memory_type=sysv, -c, log_checkpoints=on]
  restart: {when: 1, delay: 500ms}
  ports: {client: 5432}
workload: {kind: set, clients: 1, rate: 200}
nemesis:
  faults: [disk-error, power-off]
  commands: {checkpoint: psql -h 127.0.0.1 -U postgres -c checkpoint}
  interval: 1s
  quiet: 3s
expect:
  - no acknowledged write lost
