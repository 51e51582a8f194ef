name: sentinel
x-sentinel: &sentinel
  image: redis
  command: sh -c 'cp -n /etc/sentinel.conf . && exec docker-entrypoint.sh ./sentinel.conf --sentinel'
  volumes: ["./sentinel.conf:/etc/sentinel.conf:ro"]
  expose: [26379]
  depends_on: [primary, replica]
services:
  primary:
    image: redis
    command: --protected-mode no --appendonly yes --repl-diskless-sync-delay 0
    expose: [6379]
  replica:
    image: redis
    command: --protected-mode no --appendonly yes --repl-diskless-sync-delay 0 --replicaof primary 6379
    expose: [6379]
    depends_on: [primary]
  s1: *sentinel
  s2: *sentinel
  s3: *sentinel
