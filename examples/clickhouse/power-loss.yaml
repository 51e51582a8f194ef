# ClickHouse: acknowledged inserts survive a crash, but not a power loss.
#
# Each insert writes a new part of the table, and by default ClickHouse syncs none of its files.
# Debian's version has no setting that changes this, and may even lose the table.
#     sever run power-loss.yaml                         # pass
#     sever run power-loss.yaml --set fault=power-off   # fail
#     sever test power-loss.yaml                        # checks both verdicts
#
# Needs (Debian): clickhouse-server
name: clickhouse, power loss
seed: 1
duration: 10s
vars: {fault: kill, verdict: pass}
matrix:
  - {}
  - {fault: power-off, verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
requires: [test -x /usr/sbin/clickhouse-server]
cluster:
  network: lab
  system: clickhouse
  nodes: 1
  files: [config.xml]
  command: [/usr/sbin/clickhouse-server, "--config-file={dir}/config.xml"]
  ready: {within: 30s}
nemesis: {faults: ["{var.fault}"], interval: 1s}
