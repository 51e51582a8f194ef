# These are the steps of one run, as they happened.
format: 7
name: format 7
seed: 7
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
  - {at: 741ms, power-off: "n1", for: 1ms}
  - {at: 981ms, cut: "n1<->n2,n3", for: 603.8ms, name: "random-2"}
  - {at: 1.26s, kill: "n2", for: 10ms}
  - {at: 1.677607941s, split: "n2 / n1,n3", for: 2.322392059s, name: "random-4"}
  - {at: 1.862s, power-off: {node: "n2", torn: true, seed: 13086}, for: 20ms}
expect:
  - linearizable
  - serves again
  - no node crashes
