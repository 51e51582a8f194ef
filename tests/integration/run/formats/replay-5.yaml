# These are the steps of one run, as they happened.
format: 5
name: format 5
seed: 5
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
  - {at: 550ms, cut: "n2<->n1,n3", for: 492.857142ms, name: "random-1"}
  - {at: 589ms, kill: "n2", for: 487.285714ms}
  - {at: 746ms, power-off: {node: "n1", torn: true, seed: 391492}, for: 909ms}
  - {at: 1.179s, cut: "n3<->n1,n2", for: 2.612s, name: "random-4"}
expect:
  - linearizable
  - serves again
  - no node crashes
