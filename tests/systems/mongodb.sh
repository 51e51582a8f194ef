#!/bin/sh
# Starts a replica set with two members and an arbiter on localhost.
set -e
cd "$(mktemp -d)"
for port in 7001 7002 7003; do
    mkdir $port
    mongod --port $port --dbpath $port --replSet trial --nounixsocket --quiet --oplogSize 10 \
        --wiredTigerCacheSizeGB 0.25 &
done
until HOME=$PWD MONGOSH_FORCE_DISABLE_TELEMETRY_FOR_TESTING=1 mongosh --quiet --port 7001 --eval '
    rs.initiate({_id: "trial", members: [{_id: 1, host: "localhost:7001"},
        {_id: 2, host: "localhost:7002"}, {_id: 3, host: "localhost:7003", arbiterOnly: true}]})'; do
    sleep 1
done
wait
