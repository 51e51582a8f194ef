# Redis does not start after a power loss: https://github.com/Seneca-CDOT/telescope/issues/1365
name: torn-log
services:
  redis:
    image: redis
    command: redis-server --protected-mode no --appendonly yes
    volumes: [./redis-data:/data]
    ports: ["6379:6379"]
    healthcheck: {test: [CMD, redis-cli, ping]}
  writer:
    image: redis
    command: sh -c 'while :; do seq 2000 | redis-cli -h redis -x set post; sleep 0.2; done'
    depends_on: [redis]
