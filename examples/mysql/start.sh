#!/bin/bash
# A MySQL primary with one replica. Packages (conda-forge): mysql-server, mysql-client.
sql() { mysql --no-defaults -h127.0.0.1 -P330$1 -uroot -e "$2"; }
small=(--innodb-buffer-pool-size=32M --innodb-redo-log-capacity=8M --performance-schema=off)
mkdir -p data
for i in 1 2; do
  [ -d data/$i ] || mysqld --no-defaults --initialize-insecure --datadir=$PWD/data/$i "${small[@]}"
done
for i in 1 2; do
  mysqld --no-defaults --datadir=$PWD/data/$i --socket=mysql.sock --port=330$i --bind-address=127.0.0.1 --mysqlx=off \
    --server-id=$i --gtid-mode=on --enforce-gtid-consistency --relay-log-recovery --read-only=$((i > 1)) "${small[@]}" &
done
for i in 1 2; do until sql $i 'select 1' >/dev/null 2>&1; do sleep 1; done; done
sql 2 "change replication source to source_host='127.0.0.1', source_port=3301, source_user='root',
  source_auto_position=1, source_connect_retry=1, source_retry_count=1000; start replica"
wait
