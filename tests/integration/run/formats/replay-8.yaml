# These are the steps of one run, as they happened.
format: 8
name: format 8
seed: 8
duration: 6s
replay: true
paths: {files: /, programs: /}
cluster:
  nodes: 3
  command: "raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} --peers {peers} --data {dir}"
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  kind: register
  clients: 6
timeline:
  - {at: 639ms, cut: "n2<->n3", for: 480.142857ms, name: "random-1"}
  - {at: 1.031s, power-off: "n2", for: 1ms}
  - {at: 1.253s, kill: "n2,n3", for: 915.666666ms}
  - {at: 2.623s, kill: "n1", for: 432ms}
  - {at: 3.328s, kill: "n2", for: 375ms}
  - {at: 3.994s, cut: "n3<->n2", for: 6ms, name: "random-6"}
expect:
  - linearizable
  - serves again
  - no node crashes
