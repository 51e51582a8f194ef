# An application with a cache that has a password and keeps nothing.
services:
  cache:
    image: redis
    command: --requirepass only-for-tests
    restart: unless-stopped
  app:
    image: application
    environment: {REDIS_HOST: cache, REDIS_KEY: only-for-tests}
    ports: ["8000:8000"]
    restart: unless-stopped
    depends_on: [cache]
