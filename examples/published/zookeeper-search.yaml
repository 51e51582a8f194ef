# A single ZooKeeper server under random crashes and disk faults. Version 3.8.0 fails.
#
# It begins a new transaction log after each start and each snapshot. If it crashes before the
# header is on disk, the empty file ends every later start with an EOFException:
# https://issues.apache.org/jira/browse/ZOOKEEPER-2332
#     sever run zookeeper-search.yaml --virtual --time 10m
#
# Needs (Debian 12): zookeeper python3-kazoo
name: zookeeper, random crashes
duration: 15s
requires: [test -e /usr/share/java/zookeeper-3.8.0.jar, /usr/bin/python3 -c 'import kazoo']
expected: [fail no node crashes]
vars:
  jars: /usr/share/java
  snapshot: [4, 20, 100]          # the number of transactions between snapshots
cluster:
  network: lab
  nodes: 1
  command: [java, -Xmx128m, -Xint, "-XX:+UseSerialGC", "-XX:-UsePerfData",
            "-Dzookeeper.snapCount={var.snapshot}", -Dzookeeper.admin.enableServer=false, -cp,
            "{var.jars}/zookeeper-jute.jar:{var.jars}/zookeeper.jar:/usr/share/java/slf4j-simple.jar",
            org.apache.zookeeper.server.ZooKeeperServerMain, "2181", "{dir}"]
  ports: {client: 2181}
  system: client
  client: {command: [../zookeeper/client.py, "{address}:2181"], environment: {SYNC: "0"}, shared: true}
workload: {kind: register, clients: 2, rate: 20, timeout: 3s}
nemesis: {faults: [kill, power-off, disk-error], interval: 1s, quiet: 4s}
expect:
  - no node crashes
  - linearizable
