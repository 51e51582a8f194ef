# The service `client` prints what the stand-ins of real servers answer.
name: servers
x-quickly: &quickly {interval: 500ms, retries: 200}
services:
  cache:
    image: redis
    ports: ["127.0.0.1:16379:6379"]
    healthcheck: {<<: *quickly, test: [CMD, redis-cli, ping]}
  db:
    image: postgres
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: example}
    healthcheck: {<<: *quickly, test: pg_isready -h 127.0.0.1}
  etcd:
    image: etcd
    command: etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379
    healthcheck: {<<: *quickly, test: [CMD, etcdctl, put, key, value]}
  jvm:
    image: jvm
    healthcheck: {<<: *quickly, test: "nc 127.0.0.1 7000"}
  musl:
    image: musl
    command: clock cache db
    restart: on-failure # It exits if one of these names does not resolve.
    depends_on: [cache, db]
    healthcheck: {<<: *quickly, test: "nc 127.0.0.1 7000"}
  client:
    image: postgres
    environment: {PGHOST: db, PGUSER: shop, PGPASSWORD: example}
    depends_on:
      cache: &healthy {condition: service_healthy}
      db: *healthy
      etcd: *healthy
      jvm: *healthy
      musl: *healthy
    command:
      - bash
      - -ec
      - |
        ask() { exec 3<>/dev/tcp/$$1; printf "$$2" >&3; tr -d '\r' <&3; }
        echo seen cache: $$(ask cache/6379 'config get dir\nsave\nquit\n')
        echo seen db: $$(psql -Atc 'show data_directory' -c 'show lc_ctype' -c 'select user')
        echo seen etcd: $$(ask etcd/2379 'GET /health HTTP/1.0\n\n' | tail -n 1)
        for name in jvm musl; do
          echo seen $$name: $$(( ($$(ask $$name/7000) - $$(date +%s)) / 60 )) minutes ahead
        done
        echo finished
        trap exit INT
        sleep 600 & wait
