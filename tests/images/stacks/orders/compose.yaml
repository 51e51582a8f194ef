# An HTTP service that stores orders in PostgreSQL, with a migration and its own tests.
name: orders
x-database: &database {PGHOST: db, PGUSER: shop, PGPASSWORD: "${PASSWORD}", PGCONNECT_TIMEOUT: "2"}
services:
  db:
    image: postgres
    command: -c synchronous_commit=on -c wal_writer_delay=10s
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: "${PASSWORD}"}
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, retries: 60}
  migrate:
    image: postgres
    command: psql -c 'create table orders (id integer primary key)' -c checkpoint
    environment: *database
    depends_on: {db: {condition: service_healthy}}
  app:
    image: postgres
    user: nobody
    command: httpd -f -p 8080 -h /app
    environment: *database
    volumes: ["./order.sh:/app/cgi-bin/order:ro"]
    expose: [8080]
    healthcheck: {test: "nc 127.0.0.1 8080 </dev/null", interval: 1s}
    depends_on: {migrate: {condition: service_completed_successfully}}
  tests:
    image: shell
    command: /tests.sh
    volumes: ["./tests.sh:/tests.sh"]
    depends_on: {app: {condition: service_healthy}}
volumes: {data: {}}
