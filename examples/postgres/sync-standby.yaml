# PostgreSQL: the synchronous standby is isolated.
#
# n1 is the primary, n2 is its synchronous standby, and n3 is an asynchronous standby. From 4 s to
# 12 s a network partition isolates n2. A commit is acknowledged only when n2 has it on disk, so
# commits block, although n1 is healthy and n3 has all of them. After the partition heals, n2
# catches up and the waiting commits are acknowledged. n2 ends up with every acknowledged commit.
#
# This configuration chooses consistency over availability (CP): losing one standby stops all
# writes.
name: postgres, synchronous standby cut
seed: 1
duration: 20s
cluster:
  network: lab
  system: postgres
  nodes: 3
  user: postgres                  # PostgreSQL does not run as root
  files: [postgresql.conf, pg_hba.conf]
  command: [postgres, -D, "{dir}/main", -c, "config_file={dir}/postgresql.conf"]
  init: [pg_basebackup, --pgdata, "{dir}/main", --write-recovery-conf, --no-sync,
         --wal-method, stream, --checkpoint, fast,
         --dbname, "host={address.n1} port=5432 user=postgres application_name={name}"]
  overrides:
    n1: {init: [initdb, --pgdata, "{dir}/main", --username, postgres, --auth, trust, --no-sync]}
  first: n1
  ports: {client: 5432}
  leader: "role:primary"
  ready: {within: 3m}
workload:
  kind: set
  clients: 12                     # four for each node; standbys refuse writes
  rate: 30                        # a commit may take 400 ms before the next one is due
  timeout: 15s                    # longer than the partition, so blocked commits complete
  final: n2                       # the final read goes to the synchronous standby
timeline:
  - {at: 4s, isolate: n2, name: cable}
  - {at: 12s, heal: cable}
expect:
  - no acknowledged write lost
  - writes wait within 1s
  - availability of n1 before faults at least 80%
  - availability of n1 after faults at least 50%
