# A test reaches its database through severd, and partitions itself from it.
#     make image; docker load -i build/severd-image.tar; docker load -i build/sever-image.tar
#     docker compose -f examples/ci/compose.yaml run --rm test
services:
  db: # replace this with your database
    image: sever
    command: raftkv --id db --data /tmp/db --bind 0.0.0.0
  severd:
    image: severd
    command: [--host=0.0.0.0, --ruleset=/ruleset.json]
    cap_add: [NET_ADMIN] # lets a cut drop packets; without it, a cut only stalls traffic
    volumes: ["./ruleset.json:/ruleset.json:ro"]
  test: # replace this with your test, which connects to severd:6379 instead of db:6379
    image: sever
    environment: {SEVER_URL: "http://severd:8474"}
    depends_on:
      db: {condition: service_started}
      severd: {condition: service_healthy}
    command:
      - sh
      - -euc
      - |
        ask() { printf '%s\r\n' "$$1" | nc -w 2 severd 6379; }
        ask 'SET greeting hello'
        severctl cut app db
        if ask 'GET greeting' | grep hello; then exit 1; fi
        severctl heal
        ask 'GET greeting' | grep hello
