# These are the steps of one run, as they happened.
format: 6
name: format 6
seed: 6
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
  - {at: 956ms, cut: "n3<->n1", for: 434.857142ms, name: "random-1"}
  - {at: 1.098s, kill: "n3", for: 7ms}
  - {at: 1.313s, power-off: {node: "n2", torn: true, seed: 994930}, for: 500ms}
  - {at: 1.674920835s, power-off: "n1", for: 9ms}
  - {at: 1.722s, power-off: {node: "n3", torn: true, seed: 802726}, for: 315ms}
  - {at: 1.892s, power-off: {node: "n2", torn: true, seed: 198362}, for: 500ms}
  - {at: 1.912s, cut: "n1<->n2,n3", for: 1.003s, name: "random-7"}
  - {at: 2.154s, kill: "n3", for: 1ms}
  - {at: 2.532s, kill: "n2", for: 2ms}
  - {at: 2.716008901s, power-off: {node: "n3", torn: true, seed: 602235}, for: 1.112887ms}
  - {at: 2.877s, cut: "n2->n1", for: 1.123s, name: "random-11"}
  - {at: 3.013011614s, kill: "n2", for: 12ms}
  - {at: 3.19s, split: "n1 / n2,n3", for: 809ms, name: "random-13"}
  - {at: 3.548s, cut: "n3->n2", for: 450ms, name: "random-14"}
  - {at: 3.636s, power-off: "n1,n2,n3", for: 361ms}
expect:
  - linearizable
  - serves again
  - no node crashes
