# These are the steps of one run, as they happened.
# To repeat it, give the same arguments after --.
name: random faults
seed: 6
duration: 12.03s
replay: true
paths: {files: /, programs: /}
cluster:
  nodes: 5
  command: [raftkv, "--id", "{name}", "--bind", "{address}", "-p", "{port.client}", "--peer-port", "{port.peer}", "--peers", "{peers}", "--data", "{dir}", "--snapshot-bytes", 16KiB, "--snapshot-chunk", 128B]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  simulate_startup: true
  membership: {spares: 1, join: ["--join"], add: [RAFT, ADD, "{name}", "{address}:{port.peer}"], remove: [RAFT, REMOVE, "{name}"], transfer: [RAFT, TRANSFER, "{name}"], snapshot: [RAFT, SNAPSHOT]}
workload:
  kind: register
  clients: 10
  keys: 2
  rate: 200
  mix: {read: 3, write: 5, cas: 2}
  timeout: 300ms
  retry: every 50ms
  resend: with sessions
timeline:
  - {at: 0s, fault: {type: latency, link: "n1,n2,n3,n4,n5<->n1,n2,n3,n4,n5", delay: 63ms, jitter: 63ms}, for: 8.03s, name: "random-1"}
  - {at: 2.433s, power-off: "n1,n2,n3,n4,n5", for: 306ms}
  - {at: 2.665s, cut: "n2,n3<->n4,n5", for: 1.067s, name: "random-3"}
  - {at: 2.791s, cut: "ring n5,n4,n2,n1,n3", for: 1.0418s, name: "random-4"}
  - {at: 3.033s, kill: "n1,n2", for: 1.666666666s}
  - {at: 3.041s, cut: "n3<->n1,n2,n4,n5", for: 666ms, name: "random-6"}
  - {at: 3.191s, cut: "n3<->n1,n2,n4,n5", for: 269ms, name: "random-7"}
  - {at: 3.229s, remove: {node: "n2", within: 1.5s}}
  - {at: 3.315s, cut: "n2,n3<->n1,n5", for: 1.175s, name: "random-9"}
  - {at: 3.442s, cut: "n1->n2,n3,n4,n5", for: 1.862s, name: "random-10"}
  - {at: 3.471s, cut: "n3<->n1,n2,n4,n5", for: 436ms, name: "random-11"}
  - {at: 3.733s, cut: "ring n3,n1,n2,n5,n4", for: 270ms, name: "random-12"}
  - {at: 3.853s, power-off: {node: "n4", torn: true, seed: 764868}, for: 20ms}
  - {at: 3.906s, add: {node: "n5", within: 1.5s}}
  - {at: 3.906s, split: "n1,n2,n4->n3,n5", for: 536ms, name: "random-15"}
  - {at: 3.977s, add: {node: "n5", within: 1.5s}}
  - {at: 4.089s, split: "n2,n3,n5 / n1,n4", for: 352ms, name: "random-17"}
  - {at: 4.209s, cut: "n2,n3<->n1,n5", for: 406ms, name: "random-18"}
  - {at: 4.391s, remove: {node: "n1,n4", within: 1.5s}}
  - {at: 4.534s, cut: "n1,n4<->n2,n3,n5", for: 891ms, name: "random-20"}
  - {at: 4.653s, add: {node: "n5", within: 1.5s}}
  - {at: 4.815s, add: {node: "n5", within: 1.5s}}
  - {at: 4.815s, cut: "n3,n5->n1,n2,n4", for: 514ms, name: "random-23"}
  - {at: 4.856s, transfer: {node: "n3", within: 1.5s}}
  - {at: 4.856s, cut: "n3<->n1,n2,n4,n5", for: 906ms, name: "random-25"}
  - {at: 4.963s, add: {node: "n5", within: 1.5s}}
  - {at: 4.963s, cut: "n5<->n1,n2,n3,n4", for: 261ms, name: "random-27"}
  - {at: 4.988s, add: {node: "n5", within: 1.5s}}
  - {at: 5.148s, power-off: "n4,n5", for: 423ms}
  - {at: 5.254s, cut: "n3->n1,n2,n4,n5", for: 1.465s, name: "random-30"}
  - {at: 5.335s, power-off: "n2", for: 3ms}
  - {at: 6.277389678s, kill: "n1", for: 409ms}
  - {at: 7.219s, pause: "n3", for: 810ms}
  - {at: 7.355742779s, fault: {type: latency, link: "n4<->n1,n2,n3,n5", delay: 26ms, jitter: 13ms}, for: 268ms, name: "random-34"}
  - {at: 7.45s, transfer: {node: "n2", within: 100ms}}
  - {at: 7.524s, add: {node: "n5", within: 485ms}}
  - {at: 7.602s, add: {node: "n5", within: 407ms}}
  - {at: 7.649s, transfer: {node: "n2", within: 360ms}}
  - {at: 7.66s, cut: "n5<->n1,n2,n3,n4", for: 365ms, name: "random-39"}
  - {at: 7.885s, cut: "n1,n4<->n2,n3,n5", for: 143ms, name: "random-40"}
  - {at: 7.922s, add: {node: "n5", within: 86ms}}
  - {at: 7.996s, power-off: {node: "n2", torn: true, seed: 712777}, for: 20ms}
expect:
  - linearizable
  - one leader per term
  - all nodes come back
  - recovers within 3s
  - no node crashes
