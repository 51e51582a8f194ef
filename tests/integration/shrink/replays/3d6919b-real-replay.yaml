# These are the steps of one run, as they happened.
name: test
seed: 1
duration: 803ms
paths: {files: ., programs: ., marker: test.yaml}
cluster:
  nodes: 1
  command: "./server {dir} {address} {port.client}"
  ports: {client: 6379}
  leader: "role:leader"
workload:
  kind: set
  clients: 1
  rate: 100
audit:
  catch_up: 100ms
  read_back: true
timeline:
  - {at: 400ms, kill: "n1", for: 13ms}
expect:
  - no acknowledged write lost
  - "logs never match \"BUG\""
