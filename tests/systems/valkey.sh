#!/bin/sh
# Starts a primary, a replica and three Sentinels on localhost.
set -e
cd "$(mktemp -d)"
valkey-server --port 7001 --repl-diskless-sync-delay 0 --dbfilename 7001.rdb &
valkey-server --port 7002 --replicaof 127.0.0.1 7001 --dbfilename 7002.rdb &
for port in 8001 8002 8003; do
    printf 'sentinel %s\n' 'monitor main 127.0.0.1 7001 2' 'down-after-milliseconds main 2000' >$port.conf
    valkey-sentinel $port.conf --port $port &
done
wait
