# These are the steps of one run, as they happened.
format: 2
name: format 2
seed: 2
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
  - {at: 605ms, kill: "n3", for: 485ms}
  - {at: 953ms, cut: "n3<->n1,n2", for: 609.4ms, name: "random-2"}
  - {at: 1.142s, kill: "n1,n3", for: 571.6ms}
  - {at: 2.449s, kill: "n1"}
  - {at: 2.828s, power-off: "n1,n2,n3", for: 390.666666ms}
  - {at: 3.848s, kill: "n3", for: 152ms}
expect:
  - linearizable
  - serves again
  - no node crashes
