name: Redis
driver: redis
port: [--port, $REDIS_PORT_NUMBER@bitnami, 6379]
login:
  - {password: --requirepass}
  - {password: $REDIS_PASSWORD}
failover: false
advice: >-
  Without 'appendonly yes', a kill loses the writes since the last snapshot. A replica that takes
  over may lack the latest writes.
power_advice: >-
  The server keeps every acknowledged write through a power loss only with 'appendonly yes' and
  'appendfsync always'.
detect:
  images: [redis, redis-cluster, redis-stack, redis-stack-server, redismod]
  programs: [redis-server]
  sentinels: [redis-sentinel]
  unless: [--sentinel, --cluster-enabled, $REDIS_NODES@bitnami]
  joins: [--replicaof, --slaveof, $REDIS_MASTER_HOST@bitnami]
  durable: [--save, --appendonly, $REDIS_AOF_ENABLED@bitnami=yes]
