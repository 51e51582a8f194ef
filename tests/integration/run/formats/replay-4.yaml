# These are the steps of one run, as they happened.
format: 4
name: format 4
seed: 4
duration: 6.019s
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
  - {at: 986ms, cut: "n3<->n1,n2", for: 430.571428ms, name: "random-1"}
  - {at: 1.162s, cut: "n2<->n1,n3", for: 567.6ms, name: "random-2"}
  - {at: 1.311s, split: "n3->n1,n2", for: 537.8ms, name: "random-3"}
  - {at: 1.352s, kill: "n1,n2,n3"}
  - {at: 1.63s, power-off: {node: "n1,n2,n3", torn: true, seed: 261418}, for: 790ms}
  - {at: 2.594s, power-off: "n2", for: 5ms}
  - {at: 2.73066268s, power-off: {node: "n1", torn: true, seed: 289255}, for: 1.081041ms}
  - {at: 2.968485536s, power-off: "n2", for: 2ms}
  - {at: 3.018680716s, power-off: "n3", for: 28ms}
  - {at: 3.071s, cut: "n1,n2<->n3", for: 948ms, name: "random-10"}
  - {at: 3.497s, kill: "n1", for: 521ms}
  - {at: 3.92s, power-off: {node: "n2", torn: true, seed: 654445}, for: 97ms}
  - {at: 3.972s, cut: "n1->n2,n3", for: 44ms, name: "random-13"}
  - {at: 3.995s, power-off: {node: "n3", torn: true, seed: 801179}, for: 20ms}
expect:
  - linearizable
  - serves again
  - no node crashes
