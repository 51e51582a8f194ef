# An application with etcd, and a Redis that syncs every write.
services:
  etcd:
    image: etcd
    command: >-
      etcd --data-dir /data --listen-client-urls http://0.0.0.0:2379
      --advertise-client-urls http://etcd:2379
    volumes: [settings:/data]
  counters:
    image: redis
    command: redis-server --appendonly yes --appendfsync always --requirepass only-for-tests
    healthcheck: {test: redis-cli -a only-for-tests ping | grep PONG, interval: 5s}
    volumes: [counters:/data]
  app:
    image: application
    environment: {ETCD_HOST: etcd, REDIS_HOST: counters, REDIS_KEY: only-for-tests}
    ports: ["8000:8000"]
    depends_on: {etcd: {condition: service_started}, counters: {condition: service_healthy}}
volumes: {settings: {}, counters: {}}
