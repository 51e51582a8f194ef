# Sever shrank a failed run to this experiment. To reproduce it:
#   sever sim shrunk.yaml --seed 6 -- --bug ack-before-fsync
name: random faults
seed: 6
duration: 600ms
replay: true
paths: {files: /, programs: /}
cluster:
  nodes: 5
  command: [raftkv, "--id", "{name}", "--bind", "{address}", "-p", "{port.client}", "--peer-port", "{port.peer}", "--peers", "{peers}", "--data", "{dir}", "--snapshot-bytes", 16KiB, "--snapshot-chunk", 128B]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  simulate_startup: true
  membership: {spares: 1, join: ["--join"], add: [RAFT, ADD, "{name}", "{address}:{port.peer}"], remove: [RAFT, REMOVE, "{name}"], transfer: [RAFT, TRANSFER, "{name}"], snapshot: [RAFT, SNAPSHOT]}
workload:
  kind: register
  mix: {read: 3, write: 5, cas: 2}
  timeout: 300ms
  retry: every 50ms
  resend: with sessions
  rate: 50
  clients: 5
  keys: 1
timeline:
  - {at: 400ms, power-off: "n1,n2,n3,n4,n5", for: 100ms}
expect:
  - linearizable
