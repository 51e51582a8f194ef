# Sever shrank a failed run to this experiment. To reproduce it:
#   sever sim shrunk.yaml --seed 181 -- --bug torn-tail
name: random faults
seed: 181
duration: 3.6s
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
  clients: 10
  keys: 2
  rate: 200
  mix: {read: 3, write: 5, cas: 2}
  timeout: 300ms
  retry: every 50ms
  resend: with sessions
timeline:
  - {at: 2.39s, cut: "leader<->+1", for: 800ms, name: "random-1"}
  - {at: 2.99s, power-off: {node: "leader", torn: true, seed: 283264}, for: 250ms}
  - {at: 3.43s, kill: "n1", for: 170ms}
  - {at: 3.53s, power-off: "n3", for: 70ms}
expect:
  - all nodes come back
