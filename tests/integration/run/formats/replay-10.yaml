# These are the steps of one run, as they happened.
format: 10
name: format 10
seed: 10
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
  - {at: 930ms, cut: "n2<->n1,n3", for: 438.571428ms, name: "random-1"}
  - {at: 1.377s, power-off: {node: "n1,n2,n3", torn: true, seed: 931309}, for: 524.6ms}
  - {at: 2.339s, kill: "n3", for: 553.666666ms}
  - {at: 2.499775963s, power-off: {node: "n1", torn: true, seed: 443867}, for: 20ms}
  - {at: 2.792s, cut: "n2,n3<->n1", for: 1.208s, name: "random-5"}
  - {at: 3.321s, cut: "n2,n3<->n1", for: 678ms, name: "random-6"}
  - {at: 3.441s, power-off: {node: "n2", torn: true, seed: 319018}, for: 500ms}
expect:
  - linearizable
  - serves again
  - no node crashes
