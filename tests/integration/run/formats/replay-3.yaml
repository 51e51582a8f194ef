# These are the steps of one run, as they happened.
format: 3
name: format 3
seed: 3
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
  - {at: 530ms, split: "n1 / n2,n3", for: 495.714285ms, name: "random-1"}
  - {at: 1.135s, cut: "n2<->n1", for: 409.285714ms, name: "random-2"}
  - {at: 1.486s, power-off: "n1,n2,n3", for: 502.8ms}
  - {at: 2.279s, kill: "n2", for: 2ms}
  - {at: 2.478169708s, power-off: "n1", for: 12ms}
  - {at: 2.827s, split: "n3->n1,n2", for: 981ms, name: "random-6"}
  - {at: 3.180947708s, power-off: {node: "n1", torn: true, seed: 701719}, for: 1.603148ms}
  - {at: 3.92s, power-off: "n3", for: 80ms}
expect:
  - linearizable
  - serves again
  - no node crashes
