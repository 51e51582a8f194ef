# This tests etcd without a client program. Each operation is an HTTP request to its old v2 API,
# which returns 404 for a missing key and 412 for a failed comparison, as Sever expects. The role
# is in the middle of a response, so a shell command extracts it.
#
# The reads go through a quorum. Without ?quorum=true, each node answers from its own memory. The
# isolated node then returns a stale value, and the run fails with that read.
name: HTTP client
duration: 14s
requires: [command -v curl, "etcd --help 2>&1 | grep -q enable-v2"]
cluster:
  network: lab
  system: client
  client:
    read: {get: "http://{address}:2379/v2/keys/k{key}?quorum=true"}
    write: {put: "http://{address}:2379/v2/keys/k{key}", body: "value={value}"}
    cas: {put: "http://{address}:2379/v2/keys/k{key}?prevValue={from}", body: "value={to}"}
    value: '"value":"([0-9]+)"'
    role: curl -s http://{address}:2379/v2/stats/self | grep -q StateLeader &&
      echo leader || echo follower
  nodes: 3
  command: [etcd, --enable-v2, --name, "{name}", --data-dir, "{dir}/default.etcd",
            --listen-peer-urls, "http://{address}:2380",
            --initial-advertise-peer-urls, "http://{address}:2380",
            --listen-client-urls, "http://{address}:2379",
            --advertise-client-urls, "http://{address}:2379",
            --initial-cluster, "{peers}", --pre-vote]
  ports: {client: 2379}
  peers: "{name}=http://{address}:2380"
  ready: {within: 60s}
workload: {kind: register, clients: 6, keys: 3, rate: 30}
timeline:
  - {at: 3s, isolate: leader}
  - {at: 11s, heal: all}
expect:
  - linearizable
  - minority stops within 1s
  - new leader within 7s
