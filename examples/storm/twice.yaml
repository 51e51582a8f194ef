# A retried increment is counted twice.
#
# Twelve clients add likes to a counter and read it. From 2 s to 3.5 s the database is frozen, as in
# a long garbage collection. A client whose request times out backs off, and then sends the same
# increment again.
#
# The lesson: a timeout does not mean that a request failed. The first copy of each increment was
# only waiting, and the database applies it together with the retry. Backoff limits the load of
# retries, but does not make them safe. A retry is safe only if the request is idempotent, which
# means that repeating it changes nothing. `sever lesson once` shows how to achieve that.
name: a retry that counts twice
seed: 1
duration: 6s
expected: [fail counter adds up]
cluster:
  nodes: [db]
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}", --data, "{dir}",
            --election-timeout, 100ms]      # a single server can elect itself quickly
  ports: {client: 6379}
  leader: "role:leader"
workload:
  kind: counter
  clients: 12
  rate: 60
  mix: {add: 3, read: 1}
  timeout: 1s
  retry: backoff 100ms to 1s with jitter
  resend: without sessions                  # a retry repeats the same INCRBY
timeline:
  - {at: 2s, pause: db, for: 1500ms}
expect:
  - counter adds up
