# Your own test suite is the load. This one stores keys while the leader is cut off, and passes
# because its client has a timeout and tries the other nodes. With --set attempts=1, it fails.
name: test suite
duration: 1m
requires: [command -v python3]
vars: {attempts: 100}
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
workload:
  command: [python3, suite.py, "{var.attempts}"]
timeline:
  - {at: 1s, isolate: leader, for: 4s}
expect:
  - command succeeds
