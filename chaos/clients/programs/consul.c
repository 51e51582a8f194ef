/* The client of Consul's key-value store. The password is an ACL token. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/clients/http.h"
#include "proxy/base/json_text.h"

#define SELF "/v1/agent/self"
#define MEMBERS "/v1/agent/members"
#define KEYS "/v1/kv/sever/"

/* Only Consul Enterprise honours these tags. Other builds give such a server a vote. */
static bool is_read_replica(const json_t *member)
{
    const json_t *tags = json_object_get(member, "Tags");
    return strstr(json_text_at(tags, "build"), "+ent") &&
           (json_object_get(tags, "read_replica") || json_object_get(tags, "nonvoter"));
}

/* Only a server has a part in the Raft group. */
[[nodiscard]]
static int identify(struct text *identity, struct error *error)
{
    json_t *self = client_http_read_json((struct client_request){.path = SELF}, error);
    if (!self)
        return error->code;
    const json_t *state = json_object_get(json_object_get(self, "Stats"), "consul");
    bool is_server = strcmp(json_text_at(state, "server"), "true") == 0;
    text_append(identity, "%s", json_text_at(state, "leader_addr"));
    if (identity->length && is_read_replica(json_object_get(self, "Member")))
        text_append(identity, " " CLIENT_OBSERVER);
    json_decref(self);
    if (!is_server)
        return error_set(error, -ENOTSUP, "this agent is not a server");
    return identity->length ? 0 : error_set(error, -EAGAIN, "there is no leader");
}

[[nodiscard]]
static int check_ready(struct error *error)
{
    struct text leader = {0};
    int code = identify(&leader, error);
    text_free(&leader);
    return code;
}

[[nodiscard]]
static int check_servers_alive(struct error *error)
{
    enum { ALIVE = 1 };
    const struct client_request request = {.path = MEMBERS};
    json_t *members = client_http_read_json(request, error);
    int code = members || error->code == -EACCES ? 0 : error->code;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        bool is_server =
            strcmp(json_text_at(json_object_get(member, "Tags"), "role"), "consul") == 0;
        if (is_server && json_integer_value(json_object_get(member, "Status")) != ALIVE)
            code = error_set(error, -EINPROGRESS, "a server has failed or left");
    }
    json_decref(members);
    return code;
}

static bool never_votes(const char *name)
{
    json_t *members =
        client_http_read_json((struct client_request){.path = MEMBERS}, &(struct error){0});
    bool found = false;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        found |= strcmp(json_text_at(member, "Name"), name) == 0 && is_read_replica(member);
    }
    json_decref(members);
    return found;
}

/* Autopilot removes a server that has failed, and gives one that joins its vote only after several
 * seconds. */
[[nodiscard]]
static int check_votes(struct error *error)
{
    const struct client_request request = {.path = "/v1/operator/raft/configuration"};
    json_t *group = client_http_read_json(request, error);
    const json_t *servers = json_object_get(group, "Servers");
    int code = group || error->code == -EACCES ? 0 : error->code;
    for (size_t i = 0; i < json_array_size(servers); i++) {
        const json_t *server = json_array_get(servers, i);
        if (json_is_false(json_object_get(server, "Voter")) &&
            !never_votes(json_text_at(server, "Node")))
            code = error_set(error, -EINPROGRESS, "a server does not vote yet");
    }
    json_decref(group);
    return code;
}

/* The description of an agent is too large for a frequent query. */
[[nodiscard]]
static int find_role(bool *leads, struct error *error)
{
    static struct text own;
    if (!own.length) {
        json_t *self = client_http_read_json((struct client_request){.path = SELF}, error);
        if (!self)
            return error->code;
        const json_t *member = json_object_get(self, "Member");
        text_append(&own, "%s:%s", json_text_at(member, "Addr"),
                    json_text_at(json_object_get(member, "Tags"), "port"));
        json_decref(self);
    }
    const struct client_request request = {.path = "/v1/status/leader"};
    json_t *leader = client_http_read_json(request, error);
    if (!leader)
        return error->code;
    *leads = strcmp(json_text(leader), text_get(&own)) == 0;
    json_decref(leader);
    return 0;
}

[[nodiscard]]
static int write_key(const char *key, const char *value, struct error *error)
{
    const struct client_request request = {"PUT", .path = KEYS, .key = key, .body = value};
    json_t *result = client_http_read_json(request, error);
    if (!result)
        return error->code;
    bool is_stored = json_is_true(result);
    json_decref(result);
    return is_stored ? 0 : error_set(error, -EIO, "the server did not store the value");
}

[[nodiscard]]
static int read_key(const char *key, struct text *value, struct error *error)
{
    struct text query = {0};
    text_append(&query, "?raw&%s", client_variable("READS", "consistent"));
    const struct client_request request = {.path = KEYS, .key = key, .query = text_get(&query)};
    int code = client_http_send(request, value, error);
    text_free(&query);
    return code == -ENOENT ? 0 : code;
}

/* This is the system file's command `formed`. Its first port is that of the clients. If the
 * agent cannot be asked, nothing is awaited. */
static int report_formation(const char *port)
{
    struct error error = {0};
    setenv("PORT", port, 1);
    int code = check_servers_alive(&error) ?: check_votes(&error);
    puts(code < 0 ? error.message : "the cluster has formed");
    return code == -EINPROGRESS;
}

int main(int argc, char **argv)
{
    static const struct store_client client = {.identify = identify,
                                               .check_ready = check_ready,
                                               .check_formed = check_votes,
                                               .find_role = find_role,
                                               .write = write_key,
                                               .read = read_key};
    if (getenv("SEVER_PASSWORD")) {
        curl_easy_setopt(client_http_handle(), CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(client_http_handle(), CURLOPT_XOAUTH2_BEARER, getenv("SEVER_PASSWORD"));
    }
    if (argc > 2 && strcmp(argv[1], "formed") == 0)
        return report_formation(argv[2]);
    return client_main(argc, argv, &client);
}
