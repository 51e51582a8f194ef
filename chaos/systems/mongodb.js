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
