# These are the steps of one run, as they happened.
format: 9
name: format 9
seed: 9
duration: 6s
replay: true
paths: {files: /, programs: /}
cluster:
  nodes: 3
  command: "raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} --peers {peers} --data {dir}"
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  synced_start: true
workload:
  kind: register
  clients: 6
timeline:
  - {at: 591ms, cut: "n3<->n2", for: 487ms, name: "random-1"}
  - {at: 691ms, power-off: "n3", for: 18ms}
  - {at: 725ms, kill: "n3", for: 1ms}
  - {at: 1.658s, kill: "n1", for: 746ms}
expect:
  - linearizable
  - serves again
  - no node crashes
