# This is an ordinary Compose file: Redis, two replicas, and a job that writes the first key.
#
#     sever wrap compose.yaml                # starts the stack for faults by hand
#     sever run compose.yaml                 # injects random faults, and passes
#     APPEND=no sever run compose.yaml --search 10    # finds that a restart loses the key
services:
  primary:
    image: redis:7
    command: >-
      --protected-mode no --repl-diskless-sync-delay 0 --appendonly ${APPEND:-yes}
      --appendfsync always
    ports: ["6379:6379"]
    healthcheck: {test: [CMD, redis-cli, -e, ping], interval: 1s}
  seed:
    image: redis:7
    command: redis-cli -e -h primary set greeting hello
    depends_on: {primary: {condition: service_healthy}}
  replica:
    image: redis:7
    command: --protected-mode no --replicaof primary 6379 --replica-serve-stale-data no
    deploy: {replicas: 2}
    depends_on: {seed: {condition: service_completed_successfully}}
    healthcheck: {test: redis-cli get greeting | grep hello, interval: 1s}
