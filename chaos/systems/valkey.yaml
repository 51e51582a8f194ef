name: Valkey
from: redis
port: [--port, $VALKEY_PORT_NUMBER@bitnami, 6379]
login:
  - {password: --requirepass}
  - {password: $VALKEY_PASSWORD}
detect:
  images: [valkey]
  programs: [valkey-server, redis-server]
  sentinels: [valkey-sentinel]
  unless: [--sentinel, --cluster-enabled, $VALKEY_NODES@bitnami]
  joins: [--replicaof, --slaveof, $VALKEY_PRIMARY_HOST@bitnami, $VALKEY_MASTER_HOST@bitnami]
  durable: [--save, --appendonly, $VALKEY_AOF_ENABLED@bitnami=yes]
