# One etcd member loses power while it starts for the first time. This experiment fails.
#
# The seed chooses the faults, so some runs pass. README.md describes what it finds.
#     sever run etcd-startup-search.yaml --time 10m
#
# Needs (Debian): etcd-server
name: etcd, random faults during the bootstrap
duration: 4s
startup: 2s
requires: [etcd --version]
expected: [fail serves again, fail no node crashes]
cluster:
  network: lab
  system: etcd
  nodes: 1
  command: [etcd, --data-dir, "{dir}/default.etcd",
            --heartbeat-interval, "20", --election-timeout, "100",
            --listen-client-urls, "http://{address}:2379",
            --advertise-client-urls, "http://{address}:2379"]
  ports: {client: 2379}
  ready: {within: 30s}
workload: {kind: kv, clients: 1, rate: 20}
nemesis: {faults: [power-off, slow-disk], quiet: 1s}
expect:
  - no node crashes
  - serves again
