name: Valkey
from: redis
port: [--port, $VALKEY_PORT_NUMBER, 6379]
login:
  - {password: --requirepass}
  - {password: $VALKEY_PASSWORD}
detect:
  images: [valkey]
  programs: [valkey-server, redis-server]
  unless: [--sentinel, --cluster-enabled, $VALKEY_NODES]
  joins: [--replicaof, --slaveof, $VALKEY_PRIMARY_HOST, $VALKEY_MASTER_HOST]
