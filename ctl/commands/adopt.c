/* Implements `severctl adopt` and `severctl release`. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "ctl/command.h"
#include "ctl/format/format.h"
#include "ctl/lib/table.h"
#include "proxy/base/monotonic.h"

#define ADOPTED "/v1/adopted"
#define CHANGE_TIMEOUT_NS (180 * NS_PER_S) /* Each container runtime may take 30 s. */
#define QUIET_NS (2 * NS_PER_S)

static void add_devices(struct table *table, json_t *devices)
{
    struct text text = {0};
    int64_t lost = 0;
    for (size_t i = 0; i < json_array_size(devices); i++) {
        json_t *device = json_array_get(devices, i),
               *addresses = json_object_get(device, "addresses");
        text_append(&text, "%s%s", i ? ", " : "", json_text_at(device, "name"));
        for (size_t j = 0; json_is_string(json_array_get(addresses, j)); j++)
            text_append(&text, " %s", json_string_value(json_array_get(addresses, j)));
        lost += format_number(device, "lost");
    }
    table_add(table, lost ? TABLE_YELLOW : TABLE_PLAIN, "%" PRId64, lost);
    table_add(table, TABLE_PLAIN, "%s", text.length ? text_get(&text) : "none");
    text_free(&text);
}

static void add_row(struct table *table, json_t *node)
{
    const char *state = json_text_at(node, "state"), *container = json_text_at(node, "container");
    table_add(table, TABLE_PLAIN, "%s", json_text_at(node, "name"));
    table_add(table, strcmp(state, "adopted") == 0 ? TABLE_GREEN : TABLE_RED, "%s", state);
    table_add(table, TABLE_PLAIN, "%s", container[0] ? container : json_text_at(node, "namespace"));
    add_devices(table, json_object_get(node, "devices"));
}

static void add_pod_row(struct table *table, json_t *node)
{
    const char *state = json_text_at(node, "state");
    table_add(table, TABLE_PLAIN, "%s", json_text_at(node, "name"));
    table_add(table, strcmp(state, "adopted") == 0 ? TABLE_GREEN : TABLE_RED, "%s", state);
    table_add(table, TABLE_PLAIN, "%s", json_text_at(node, "process"));
    table_add(table, TABLE_PLAIN, "%s", json_text_at(node, "host"));
    table_add(table, TABLE_PLAIN, "%s",
              json_text(json_array_get(json_object_get(node, "addresses"), 0)));
}

static void format_bypasses(struct text *text, json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_t *node = json_array_get(nodes, i);
        if (json_text_at(node, "bypass")[0])
            text_append(text, "warning: traffic may bypass a partition of %s: %s\n",
                        json_text_at(node, "name"), json_text_at(node, "bypass"));
    }
}

void ctl_warn_of_bypasses(struct session *session)
{
    json_t *response = NULL;
    struct error ignored;
    if (wire_client_request(session->client, "GET", ADOPTED, NULL, &response, &ignored) == 0)
        format_bypasses(&session->out, json_object_get(response, "nodes"));
    json_decref(response);
}

static void format_adopted(struct text *text, json_t *response, bool colour)
{
    struct table table;
    json_t *nodes = json_object_get(response, "nodes"), *notes = json_object_get(response, "notes");
    for (size_t i = 0; json_is_string(json_array_get(notes, i)); i++)
        text_append(text, "%s\n", json_string_value(json_array_get(notes, i)));
    bool pods = json_object_get(response, "hosts") != NULL;
    if (json_array_size(nodes) == 0) {
        text_append(text, "nothing is adopted: run severctl %s\n",
                    pods ? "--kube adopt statefulset/NAME" : "adopt CONTAINER...");
        return;
    }
    table_begin(&table,
                pods ? (const char *const[]){"NODE", "STATE", "PROCESS", "HOST", "ADDRESS", NULL}
                     : (const char *const[]){"NODE", "STATE", "TARGET", ">LOST", "DEVICES", NULL});
    for (size_t i = 0; i < json_array_size(nodes); i++)
        (pods ? add_pod_row : add_row)(&table, json_array_get(nodes, i));
    table_end(&table, colour, text);
    text_append(
        text, "intercepted by %s; all other addresses belong to the nodes host, peers and world\n",
        json_text_at(response, "way"));
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_t *node = json_array_get(nodes, i);
        if (json_text_at(node, "problem")[0])
            text_append(text, "%s: %s\n", json_text_at(node, "name"),
                        json_text_at(node, "problem"));
    }
    format_bypasses(text, nodes);
    if (format_number(response, "lapses")) {
        format_count(text, format_number(response, "lapses"), "fail-open interval");
        text_append(
            text, ", in which packets may have bypassed partitions and faults: see severd's log\n");
    }
}

static bool print_progress(void *context)
{
    uint64_t *print_ns = context;
    if (monotonic_now_ns() >= *print_ns) {
        fputs("severctl: waiting for the container runtime and the kernel\n", stderr);
        *print_ns = UINT64_MAX;
    }
    return true;
}

static int request(struct session *session, const char *method, const char *path, json_t *body,
                   json_t **response)
{
    uint64_t print_ns = monotonic_now_ns() + QUIET_NS;
    wire_client_set_timeout(session->client, CHANGE_TIMEOUT_NS);
    wire_client_set_wait(session->client, isatty(STDERR_FILENO) ? print_progress : NULL, &print_ns);
    int code = session_request(session, method, path, body, response);
    wire_client_set_wait(session->client, NULL, NULL);
    return code;
}

int ctl_run_adopt(struct session *session, const struct arguments *arguments)
{
    if ((arguments->name || arguments->host_ports) &&
        (!session->kubernetes || arguments->word_count == 1))
        return session_usage(session, "--name and --host-port need --kube and a target");
    if (arguments->word_count == 1)
        return session_list(session, ADOPTED, format_adopted);
    json_t *response = NULL, *targets = json_array(),
           *body = json_pack("{s:o}", "targets", targets);
    int code = SESSION_DONE;
    for (size_t i = 1; i < arguments->word_count && !code; i++)
        if (json_array_append_new(targets, json_string(arguments->words[i])))
            code = session_usage(session, "'%s' is not UTF-8", arguments->words[i]);
    if (!code)
        code = request(session, "POST", ADOPTED, body, &response);
    if (!code && session->json)
        session_print_json(session, response);
    else if (!code)
        format_adopted(&session->out, response, session->colour);
    json_decref(body);
    json_decref(response);
    return code;
}

int ctl_run_release(struct session *session, const struct arguments *arguments)
{
    char path[SESSION_PATH_MAX], done[SESSION_PATH_MAX];
    wire_client_set_timeout(session->client, CHANGE_TIMEOUT_NS);
    if (arguments->word_count == 1)
        return session_remove(session, ADOPTED, "all", "all adopted nodes released");
    int code = SESSION_DONE;
    for (size_t i = 1; i < arguments->word_count && !code; i++) {
        const char *word = arguments->words[i];
        snprintf(done, sizeof(done), "%s released", word);
        code = session_remove(session, session_path(path, "adopted", word), word, done);
    }
    return code;
}
