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
    PROGRAM: |
      function run(server, command) {
        var database = server.connection.getDB(variable("SEVER_DATABASE") || "sever");
        var result = database.runCommand(command);
        var problem = result.ok ? (result.writeErrors || [])[0] || result.writeConcernError : result;
        if (problem) throw new Error(problem.errmsg);
        return result;
      }

      var servers = {};
      // Connects if necessary, and updates the server's state and role.
      function inspect(address) {
        var server = servers[address] = servers[address] || {connection: open(
          "mongodb://" + address + "/?readPreference=primaryPreferred&socketTimeoutMS=10000" +
          "&connectTimeoutMS=3000&serverSelectionTimeoutMS=1000")};
        var state = server.state = run(server, {isMaster: 1}), user = variable("SEVER_USER");
        // An arbiter has no users, and a new member may not have them yet.
        if (user && !server.isLoggedIn && (state.ismaster || state.secondary)) {
          var users = server.connection.getDB(variable("SEVER_DATABASE") || "admin");
          server.isLoggedIn = users.auth(user, variable("SEVER_PASSWORD"));
          if (!server.isLoggedIn) throw new Error("the login failed");
        }
        server.role = state.ismaster ? "leader" : state.secondary ? "secondary"
                    : state.arbiterOnly ? "arbiter" : "recovering";
        return server;
      }

      function collection() { return (variable("SEVER_PREFIX") || "sever_") + "set"; }

      // An arbiter has no data. Only the primary of a replica set offers linearizable reads.
      function read(server, field, query) {
        if (server.role == "arbiter" && server.state.primary) server = inspect(server.state.primary);
        var level = server.role == "leader" && server.state.setName ? "linearizable" : "local";
        return run(server, {distinct: collection(), key: field, query: query, maxTimeMS: 9000,
                            readConcern: {level: level}}).values;
      }

      // Code 11 says that the request had no effect.
      function refuse(text) { return {type: "error", code: 11, text: text}; }

      function perform(body, server) {
        if (body.type == "role") return {role: server.role};
        if (server.role == "recovering") return refuse("the node is no primary or secondary");
        if (body.type == "ready") return {};
        if (body.type == "read" && "key" in body)
          return {value: read(server, "value", {_id: body.key})[0] || null};
        if (body.type == "final" || body.type == "read") return {value: read(server, "_id", {})};
        if (server.role != "leader") return refuse("the node is not the primary");
        // Creating a collection is slow, so setup does it. Creating an index is safe to repeat.
        var command = {
          setup: {createIndexes: collection(), indexes: [{key: {_id: 1}, name: "_id_"}]},
          add: {insert: collection(), documents: [{_id: body.element}]},
          write: {update: collection(),
                  updates: [{q: {_id: body.key}, u: {value: String(body.value)}, upsert: true}]}
        }[body.type];
        if (!command) return refuse("this is not supported");
        command.writeConcern = server.state.setName ? {w: "majority", wtimeout: 4000} : {w: 1, j: true};
        run(server, command);
        return {};
      }

      function serve(message) {
        var body = message.body, server = null, answer = {};
        if (body.type == "role") sleep(200); // Otherwise these queries cost more than the workload.
        try {
          // The first connection is slow, so init tries to open it.
          server = inspect(variable("SERVER"));
          if (body.type != "init") answer = perform(body, server);
        } catch (error) {
          if (body.type != "init")
            answer = {type: "error", code: server ? 0 : 11, text: String(error.message)};
        }
        answer.type = answer.type || body.type + "_ok";
        answer.in_reply_to = body.msg_id;
        respond(JSON.stringify({src: message.dest, dest: message.src, body: answer}));
      }
workload: {kind: set, clients: 3, rate: 10, timeout: 5s}
advice: >-
  MongoDB usually loses writes with the concern "majority" because
  writeConcernMajorityJournalDefault is false, or because its data is on a tmpfs.
detect:
  images: [mongo, mongodb, mongodb-community-server]
  programs: [mongod]
  unless: [--shardsvr, --configsvr, --configdb]
  joins: [--replSet, --replSetName, $MONGODB_INITIAL_PRIMARY_HOST]
