# A retry storm keeps a database down.
#
# A thousand clients share one database. It can serve 300 requests per second, and they send 150. At
# 3 s it crashes, and at 8 s it restarts in perfect health. Meanwhile, every client whose request
# failed retries once per second.
#
# The lesson: the service does not recover. About 700 requests arrive each second, so a queue builds
# up. Soon a request waits for more than a second. By then its client has timed out and sent
# another. The database is fully busy, but every response goes to a client that has given up. The
# crash is over, and the retries alone keep the overload going. This is a metastable failure.
# Another restart does not end it. Only less load does.
#
# To run the same crash with exponential backoff and compare the two runs:
#     sever lesson backoff
#     sever diff sever-results/lesson-storm/run sever-results/lesson-backoff/run
name: the storm
seed: 1
duration: 16s
expected: [fail recovers within 5s, fail availability after faults at least 80%]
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
  retry: every 1s
timeline:
  - {at: 3s, kill: db}
  - {at: 8s, restart: db}
expect:
  - recovers within 5s
  - availability after faults at least 80%
