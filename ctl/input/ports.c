#include "ctl/input/ports.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/json_text.h"
#include "proxy/wire/lab.h"

/* Returns the length of a word such as :7001 at this place of a list or link, or 0. */
static size_t measure_port(const char *word, const char *at)
{
    size_t length = *at == ':' ? 1 + strspn(at + 1, "0123456789") : 0;
    return length > 1 && (at == word || strchr(" ,/>", at[-1])) && strchr(" ,/<-", at[length])
               ? length
               : 0;
}

/* A launcher may wait for a server that it has only just started. */
static const char *choose_timeout(const struct arguments *arguments)
{
    if (getenv(WIRE_LAB_LAUNCHER_VARIABLE) && strcmp(arguments->words[0], "wait") == 0)
        return arguments->within ?: "60s";
    return "4s";
}

[[nodiscard]]
static int append_node(struct session *session, const char *port, size_t length, const char *within,
                       struct text *out)
{
    json_t *body =
        json_pack("{s:s, s:s%, s:s}", "for", "port", "pattern", port, length, "within", within);
    json_t *response = NULL;
    struct error error = {0};
    wire_client_set_timeout(session->client, RULESET_SPAN_NS_MAX);
    int code = wire_client_request(session->client, "POST", "/v1/wait", body, &response, &error);
    wire_client_set_timeout(session->client, 0);
    if (code == 0)
        text_append(out, "%s", json_text(json_array_get(json_object_get(response, "nodes"), 0)));
    else
        session->error = error;
    json_decref(body);
    json_decref(response);
    return code ? SESSION_REFUSED : 0;
}

/* A launcher may have started a server a moment ago, which a fault must not miss. If this request
 * fails, the command's own request reports why. */
static void await_new_servers(struct session *session)
{
    json_t *body = json_pack("{s:s, s:s}", "for", "discovery", "within", "4s");
    (void)wire_client_request(session->client, "POST", "/v1/wait", body, NULL, &(struct error){0});
    json_decref(body);
}

int ports_resolve(struct session *session, struct arguments *arguments, struct text *words)
{
    /* The pattern of `wait log` is no list of nodes. */
    bool has_pattern = arguments->word_count > 2 && strcmp(arguments->words[1], "log") == 0;
    int code = 0;
    if (getenv(WIRE_LAB_LAUNCHER_VARIABLE))
        await_new_servers(session);
    for (size_t i = has_pattern ? 3 : 1; code == 0 && i < arguments->word_count; i++) {
        for (const char *word = arguments->words[i], *at = word; code == 0 && *at;) {
            size_t length = measure_port(word, at);
            if (length)
                code = append_node(session, at, length, choose_timeout(arguments), &words[i]);
            else
                text_append_bytes(&words[i], at, 1);
            at += length ?: 1;
        }
        arguments->words[i] = text_get(&words[i]);
    }
    return code;
}
