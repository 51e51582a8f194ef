#!/bin/bash
# Starts one server of start.sh. Without ZooKeeper, ClickHouse 18 exits or omits its replicated tables.
until (: </dev/tcp/127.0.0.1/2181) 2>/dev/null; do sleep 1; done
exec clickhouse-server --config-file="$PWD/data/$1.xml"
