# Each seed draws its settings as well as its faults.
#
# Some bugs need a small snapshot, an impatient client or a slow heartbeat. A variable with a list
# gets one of its values in each seed, and the summary says which values the failures share:
#     sever sim examples/raftkv/settings.yaml --search 100                  # passes
#     sever sim examples/raftkv/settings.yaml --search 100 --keep-going -- --bug local-reads
name: random faults and settings
duration: 20s
vars:
  nodes: [3, 5]
  snapshot: [1KiB, 8KiB, 4MiB]
  chunk: [64B, 256KiB]
  heartbeat: [20ms, 50ms, 100ms]
  timeout: [100ms, 300ms, 1s]
  retry: [every 10ms, every 50ms, backoff 20ms to 500ms with jitter]
cluster:
  nodes: "{var.nodes}"
  command: >-
    raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} --peers {peers}
    --data {dir} --snapshot-bytes {var.snapshot} --snapshot-chunk {var.chunk}
    --heartbeat {var.heartbeat}
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 10
  keys: 2
  rate: 200
  timeout: "{var.timeout}"
  retry: "{var.retry}"
  resend: with sessions
nemesis: {interval: 500ms, quiet: 4s}
expect:
  - linearizable
  - invariants hold in simulation
  - all nodes come back
  - serves again
