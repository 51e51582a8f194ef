# One etcd member can't start again after a torn write of its new database. This experiment fails.
#
# A slow fsync holds etcd just after that write, until the power fails. Version 3.4.23 then panics
# with "cannot open database": https://github.com/etcd-io/etcd/issues/16596
#     sever run etcd-16596.yaml
#
# Needs (Debian): etcd-server
name: etcd loses power during its bootstrap
duration: 2s
startup: 1s
requires: [etcd --version]
expected: [fail no node crashes, fail serves again]
cluster:
  network: lab
  system: etcd
  nodes: 1
  command: [etcd, --data-dir, "{dir}/default.etcd",
            --listen-client-urls, "http://{address}:2379",
            --advertise-client-urls, "http://{address}:2379"]
  ports: {client: 2379}
workload: {kind: kv, clients: 1, rate: 20}
timeline:
  - {at: 0s, disk: {node: n1, fault: slow-fsync, delay: 1m, path: db}}
  - {when: {logs: "data dir =", after: 500ms}, power-off: {node: writer, torn: true, path: db}}
  - {at: 0s, disk: {node: writer, fault: none}}
  - {at: 100ms, restart: writer}
expect:
  - no node crashes
  - serves again
