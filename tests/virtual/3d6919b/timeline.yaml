# These are the steps of one run, as they happened.
name: test
seed: 1
duration: 3.001s
replay: true
paths: {files: ., programs: ., marker: test.yaml}
cluster:
  nodes: 1
  command: "./server {dir} {address}"
  ports: {client: 6379}
workload:
  kind: set
  clients: 1
  rate: 20
audit:
  catch_up: 100ms
  read_back: true
timeline:
  - {at: 101ms, pause: "n1", for: 257ms}
  - {at: 368ms, kill: "n1", for: 3ms}
  - {at: 682ms, kill: "n1", for: 2ms}
  - {at: 825ms, kill: "n1", for: 4ms}
  - {at: 838ms, pause: "n1", for: 266ms}
  - {at: 1.951s, kill: "n1", for: 1ms}
expect:
  - no acknowledged write lost
  - serves again
  - no node crashes
virtual:
  original: false
