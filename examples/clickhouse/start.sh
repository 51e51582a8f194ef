#!/bin/bash
# Two ClickHouse servers and their ZooKeeper. Packages: clickhouse-server, zookeeper.
# Version 18 needs `sever try --restarts script`, for the reason in node.sh.
mkdir -p data
java -Xmx96m -XX:TieredStopAtLevel=1 -Dzookeeper.admin.enableServer=false -Dzookeeper.preAllocSize=1024 \
  -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain 2181 data/zookeeper &
for i in 1 2; do
  cat >data/$i.xml <<END
<yandex>
  <path>$PWD/data/$i/</path>
  <logger><console>1</console><level>warning</level></logger>
  <listen_host>127.0.0.1</listen_host>
  <http_port>812$i</http_port>
  <tcp_port>900$i</tcp_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <interserver_http_port>901$i</interserver_http_port>
  <mark_cache_size>16000000</mark_cache_size>
  <zookeeper><node><host>127.0.0.1</host><port>2181</port></node></zookeeper>
  <profiles><default/></profiles>
  <quotas><default/></quotas>
  <users><default>
    <password/><networks><ip>::/0</ip></networks><profile>default</profile><quota>default</quota>
  </default></users>
</yandex>
END
  "$(dirname "$0")"/node.sh $i &
done
wait
