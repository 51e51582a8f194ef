# Two nodes lose all packets to the others. They have no clients, because the file asks only about
# the majority. A single node would get clients whenever it happened to be the first leader.
name: total loss
duration: 10s
cluster:
  network: lab
  nodes: 5
  command: raftkv --id {name} --bind {address} --peers {peers} --data {dir}
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload: {kind: register, clients: 2, rate: 30, timeout: 1s, failover: true, side: majority}
timeline: [{at: 2s, loss: "n4,n5 rest 100%", for: 4s}]
expect: [availability at least 50%]
