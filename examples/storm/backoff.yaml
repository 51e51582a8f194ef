# Exponential backoff prevents a retry storm.
#
# As in `sever lesson storm`, a thousand clients share a database that crashes at 3 s and restarts
# at 8 s. But a client whose request fails now waits before it retries: up to 1 s at first, then up
# to 2, 4, 8 and 16 s.
#
# The lesson: the longer the database is down, the fewer retries arrive each second. When it
# restarts, the load is barely above its capacity. The queue stays short, responses arrive in time,
# and each client that is served stops retrying. This is exponential backoff. Each wait is also
# random, so that clients that failed together do not retry together. This is jitter. The price is
# that some clients are still waiting seconds after the database has recovered.
name: the storm that does not break out
seed: 1
duration: 16s
cluster:
  nodes: [db]
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}", --data, "{dir}",
            --election-timeout, 100ms,      # a single server can elect itself quickly
            --work, 3333us]                 # the time for each request, served one at a time
  ports: {client: 6379}
  leader: "role:leader"
workload:
  kind: register
  clients: 1000
  rate: 150
  timeout: 1s
  retry: backoff 1s to 16s with jitter
timeline:
  - {at: 3s, kill: db}
  - {at: 8s, restart: db}
expect:
  - recovers within 5s
  - availability after faults at least 80%
