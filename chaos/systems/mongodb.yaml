# The client is a long-lived program, because MongoDB's shell takes seconds to start. Its writes
# wait for a majority of a replica set, or for the journal of a standalone server.
name: MongoDB
port: [--port, $MONGODB_PORT_NUMBER@bitnami, 27017]
login:
  - {user: $MONGO_INITDB_ROOT_USERNAME, password: $MONGO_INITDB_ROOT_PASSWORD}
  - {user: $MONGODB_INITDB_ROOT_USERNAME, password: $MONGODB_INITDB_ROOT_PASSWORD}
  - {user: $MONGODB_ROOT_USER, password: $MONGODB_ROOT_PASSWORD}
  - {user: root, password: $MONGODB_ROOT_PASSWORD}
  - {user: $MONGODB_USERNAME, password: $MONGODB_PASSWORD, database: $MONGODB_DATABASE}
client:
  on_node: true
  shared: true
  answers: [ready, setup, role, final]
  command:
    - sh
    - -c
    - |
      # The images' home directory is that of the data, where the shell must not write.
      export HOME=/dev/null
      if command -v mongosh >/dev/null; then
        exec mongosh --nodb --norc --quiet --eval "$PROGRAM$MONGOSH" 3>&1 >/dev/null
      fi
      # The old shell can read neither variables nor requests, so they become lines of its script.
      {
        env | sed -nE 's/["\\]/\\&/g; s/^(SERVER|SEVER_(USER|PASSWORD|DATABASE|PREFIX))=(.*)/var \1 = "\3"/p'
        while read -r request; do printf 'serve(%s)\n' "$request"; done
      } | mongo --nodb --norc --quiet --shell --eval "$PROGRAM$MONGO" |
        while read -r line; do
          case $line in '{"src"'*) printf '%s\n' "$line" ;; *) printf '%s\n' "$line" >&2 ;; esac
        done
  environment:
    # An image first runs a temporary server, which listens only on 127.0.0.1.
    SERVER: "{address}:{port.client}"
    MONGOSH_FORCE_DISABLE_TELEMETRY_FOR_TESTING: "1"
    MONGOSH: |
      function variable(key) { return process.env[key]; }
      function respond(line) { require("fs").writeSync(3, line + "\n"); }
      function open(uri) { return new Mongo(uri + "&directConnection=true"); }
      const lines = require("readline").createInterface({input: process.stdin});
      (async () => { for await (const line of lines) serve(JSON.parse(line)); })();
    MONGO: |
      function variable(key) { return this[key]; }
      function respond(line) { print(line); }
      function open(uri) {
        var connection = new Mongo(uri);
        connection.setSlaveOk(); // This shell ignores the read preference in the URI.
        return connection;
      }
    PROGRAM: bundled:mongodb.js
workload: {kind: set, clients: 3, rate: 10, timeout: 5s}
advice: >-
  MongoDB usually loses writes with the concern "majority" because
  writeConcernMajorityJournalDefault is false, or because its data is on a tmpfs.
detect:
  images: [mongo, mongodb, mongodb-community-server]
  programs: [mongod]
  unless: [--shardsvr, --configsvr, --configdb]
  joins: [--replSet, --replSetName, $MONGODB_INITIAL_PRIMARY_HOST]
