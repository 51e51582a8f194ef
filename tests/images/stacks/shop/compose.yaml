# An application and PostgreSQL, without health checks or restart policies.
services:
  db:
    image: postgres
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: [data:/var/lib/postgresql/data]
  app:
    image: application
    environment: {PGHOST: db, PGUSER: shop, PGPASSWORD: only-for-tests, RECONNECT: "yes"}
    ports: ["8000:8000"]
    depends_on: [db]
secrets: {password: {file: password.txt}}
volumes: {data: {}}
