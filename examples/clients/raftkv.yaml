# If Sever has no built-in client for a system, you can supply a program. driver.py, driver.js and
# driver.sh are the same raftkv client in three languages. Run this with `sever run raftkv.yaml`.
name: client program
duration: 8s
requires: [test -x /usr/bin/python3]
cluster:
  nodes: 3
  system: client
  client: {command: [./driver.py, "{address}", "{port.client}"]}
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 6, keys: 3, rate: 100}
timeline:
  - {at: 2s, isolate: n1}
  - {at: 5s, heal: all}
expect:
  - linearizable
  - minority stops within 1s
  - recovers within 2s
