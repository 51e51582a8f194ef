# A session makes a retried increment count once.
#
# As in `sever lesson twice`, the database is frozen from 2 s to 3.5 s, and clients retry their
# increments. But each client has opened a session and numbers its writes. A retry has the same
# number as the original.
#
# The lesson: the database remembers the last number of each session, and its response. When that
# number arrives again, it repeats the response and changes nothing. Requests are still delivered
# more than once, but each takes effect exactly once. Web services call such a number an idempotency
# key. In a cluster the sessions are replicated with the data, so a retry may go to any server.
name: a retry that counts once
seed: 1
duration: 6s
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
  resend: with sessions                     # a retry repeats its sequence number too
timeline:
  - {at: 2s, pause: db, for: 1500ms}
expect:
  - counter adds up
