# These are the steps of one run, as they happened.
format: 11
name: format 11
seed: 11
duration: 6.019s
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
  - {at: 737ms, cut: "n2<->n1,n3", for: 466.142857ms, name: "random-1"}
  - {at: 1.106s, power-off: "n1,n2,n3", for: 478ms}
  - {at: 1.84s, cut: "n3<->n1,n2", for: 720ms, name: "random-3"}
  - {at: 2.096s, cut: "n2<->n1,n3", for: 653.666666ms, name: "random-4"}
  - {at: 2.345s, kill: "n2", for: 20ms}
  - {at: 2.650362715s, power-off: {node: "n1", torn: true, seed: 785589}, for: 2ms}
  - {at: 2.667s, power-off: {node: "n3", torn: true, seed: 602581}, for: 20ms}
  - {at: 2.823s, cut: "n2<->n1,n3", for: 1.196s, name: "random-8"}
expect:
  - linearizable
  - serves again
  - no node crashes
