#!/bin/bash
# Patroni as in its README: one etcd, three members and HAProxy. Packages: patroni, python3-etcd, etcd-server, postgresql, haproxy.
# SYNC=false turns synchronous_mode off, as it is by default.
etcd --data-dir=data/etcd --enable-v2=true &
for i in 1 2 3; do
  cat >pg$i.yml <<END
scope: demo
name: pg$i
restapi: {listen: "127.0.0.1:800$i", connect_address: "127.0.0.1:800$i"}
etcd: {host: "127.0.0.1:2379"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 3, retry_timeout: 8, synchronous_mode: ${SYNC:-true}, postgresql: {use_pg_rewind: true}}
  initdb: [data-checksums]
postgresql:
  listen: 127.0.0.1:543$i
  connect_address: 127.0.0.1:543$i
  data_dir: data/pg$i
  bin_dir: $(echo /usr/lib/postgresql/*/bin)
  pgpass: $PWD/pgpass$i
  authentication:
    replication: {username: replicator, password: example}
    superuser: {username: postgres, password: example}
  parameters: {unix_socket_directories: "..", shared_buffers: 16MB}
watchdog: {mode: "off"}
END
  patroni pg$i.yml &
done
cat >haproxy.cfg <<END
global
  maxconn 100
defaults
  mode tcp
  timeout client 30m
  timeout connect 4s
  timeout server 30m
  timeout check 5s
listen demo
  bind 127.0.0.1:5000
  option httpchk
  default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
  server pg1 127.0.0.1:5431 check port 8001
  server pg2 127.0.0.1:5432 check port 8002
  server pg3 127.0.0.1:5433 check port 8003
END
haproxy -f haproxy.cfg &
wait
