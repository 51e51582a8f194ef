#include "chaos/clients/serve.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "proxy/base/json_text.h"
#include "proxy/base/plain.h"

enum { CODE_NO_EFFECT = 11, CODE_UNKNOWN_OUTCOME = 13 };

static json_t *init; /* This is the body of the first request. */

const char *client_variable(const char *name, const char *usual)
{
    const char *value = getenv(name);
    return value && *value ? value : usual;
}

int client_port(void)
{
    return (int)strtol(client_variable("PORT", "0"), NULL, 10);
}

int client_count_nodes(void)
{
    return (int)json_array_size(json_object_get(init, "node_ids"));
}

int client_count_replicas(void)
{
    long count = strtol(client_variable("REPLICAS", ""), NULL, 10);
    return count > 0 ? (int)count : client_count_nodes();
}

const char *client_node_name(void)
{
    return json_text_at(init, "node_id");
}

[[nodiscard]]
static int call_optional(int (*function)(struct error *), struct error *error)
{
    return function ? function(error) : 0;
}

[[nodiscard]]
static int connect_and_explain(const struct store_client *client, struct error *error)
{
    int code = call_optional(client->connect, error);
    if (code < 0 && code != -EACCES && client->explain)
        client->explain(error);
    return code;
}

/* A server may return bytes that are not UTF-8. */
static json_t *encode_text(const char *text)
{
    char *plain = plain_copy(text, PLAIN_LINE);
    json_t *encoded = json_string(plain) ?: json_string("?");
    free(plain);
    return encoded;
}

[[nodiscard]]
static int check_ready(const struct store_client *client, struct error *error)
{
    static bool is_formed;
    int code = call_optional(client->check_ready, error);
    if (code == 0 && !is_formed)
        code = call_optional(client->check_formed, error);
    is_formed |= code == 0;
    return code;
}

[[nodiscard]]
static int access_key(const struct store_client *client, const json_t *request, json_t *response,
                      struct error *error)
{
    const json_t *given = json_object_get(request, "value");
    struct text key = {0}, value = {0};
    int code;
    text_append(&key, "%sk%lld", client_variable("SEVER_PREFIX", ""),
                json_integer_value(json_object_get(request, "key")));
    if (given) {
        text_append(&value, "%lld", json_integer_value(given));
        code = client->write(text_get(&key), text_get(&value), error);
    } else {
        code = client->read(text_get(&key), &value, error);
        json_object_set_new(response, "value",
                            value.length ? encode_text(text_get(&value)) : json_null());
    }
    text_free(&key);
    text_free(&value);
    return code;
}

[[nodiscard]]
static int perform(const struct store_client *client, json_t *request, json_t *response,
                   struct error *error)
{
    const char *type = json_text_at(request, "type");
    bool leads = false;
    if (strcmp(type, "init") == 0) {
        init = json_incref(request);
        return 0;
    }
    if (strcmp(type, "ready") == 0)
        return connect_and_explain(client, error) < 0 ? -EAGAIN : check_ready(client, error);
    if (call_optional(client->connect, error) < 0)
        return -EAGAIN;
    if (strcmp(type, "read") == 0 || strcmp(type, "write") == 0)
        return access_key(client, request, response, error);
    if (strcmp(type, "setup") == 0)
        return call_optional(client->set_up, error);
    if (strcmp(type, "role") != 0 || !client->find_role)
        return error_set(error, -EAGAIN, "this client does not support the request '%s'", type);
    int code = client->find_role(&leads, error);
    json_object_set_new(response, "role", json_string(leads ? "leader" : "follower"));
    return code;
}

static void respond(const struct store_client *client, const json_t *message)
{
    json_t *request = json_object_get(message, "body");
    json_t *body = json_pack("{s:s+}", "type", json_text_at(request, "type"), "_ok");
    struct error error = {0};
    int code = perform(client, request, body, &error);
    if (code < 0) {
        json_decref(body);
        body = json_pack("{s:s, s:i, s:o}", "type", "error", "code",
                         code == -EAGAIN ? CODE_NO_EFFECT : CODE_UNKNOWN_OUTCOME, "text",
                         encode_text(error.message));
        if (code == -EINVAL)
            json_object_set_new(body, "permanent", json_true());
    }
    json_object_set(body, "in_reply_to", json_object_get(request, "msg_id"));
    json_t *response = json_pack("{s:s, s:s, s:o}", "src", json_text_at(message, "dest"), "dest",
                                 json_text_at(message, "src"), "body", body);
    json_dumpf(response, stdout, JSON_COMPACT);
    putchar('\n');
    fflush(stdout);
    json_decref(response);
}

static int identify(const struct store_client *client)
{
    struct text identity = {0};
    struct error error = {0};
    int code = connect_and_explain(client, &error) ?: client->identify(&identity, &error);
    fprintf(code < 0 ? stderr : stdout, "%s\n", code < 0 ? error.message : text_get(&identity));
    text_free(&identity);
    if (code == -EACCES)
        return EX_NOPERM;
    if (code == -ENOTSUP)
        return EX_CONFIG;
    return code < 0 ? EX_UNAVAILABLE : 0;
}

int client_main(int argc, char **argv, const struct store_client *client)
{
    char *line = NULL;
    size_t room = 0;
    bool identifies = argc > 1 && strcmp(argv[1], "identify") == 0;
    if ((argc > 1 && !identifies) || !getenv("HOST") || !client_port()) {
        fprintf(stderr,
                "usage: HOST=ADDRESS PORT=NUMBER %s [identify]\n"
                "sever runs this program itself, as 'sever help systems' explains.\n",
                argv[0]);
        return EX_USAGE;
    }
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    if (identifies)
        return identify(client);
    while (getline(&line, &room, stdin) > 0) {
        json_t *message = json_loads(line, 0, NULL);
        respond(client, message);
        json_decref(message);
    }
    free(line);
    return 0;
}
