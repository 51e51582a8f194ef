#!/bin/bash
# Starts one server of start.sh. Without ZooKeeper, ClickHouse 18 exits or omits its replicated tables.
zookeeper_serves() { exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && timeout 5 grep -q ^Mode <&3; }
until (zookeeper_serves) 2>/dev/null; do sleep 1; done
exec clickhouse-server --config-file="$PWD/data/$1.xml"
