# This tests the cluster of raftkv.yaml without a client program. Each operation is a shell command.
name: shell client
duration: 8s
requires: [command -v redis-cli]
cluster:
  nodes: 3
  system: client
  client:
    read: "redis-cli -h {address} -p {port.client} get k{key}"
    write: "redis-cli -e -h {address} -p {port.client} set k{key} {value}"
    cas: "redis-cli -e -h {address} -p {port.client} cas k{key} {from} {to}"
    role: "redis-cli -h {address} -p {port.client} info | sed -n 's/^role:\\([a-z]*\\).*/\\1/p'"
    refused: "NOQUORUM|NOTDONE|Connection refused"   # the operation had no effect
    mismatch: "^0$"                                  # cas found a different value
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 6, keys: 3, rate: 50}
timeline:
  - {at: 2s, isolate: leader}
  - {at: 5s, heal: all}
expect:
  - linearizable
  - minority stops within 1s
  - new leader within 3s
