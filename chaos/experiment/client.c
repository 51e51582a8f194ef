/* This file reads the `client` section of `system: client`. The client is a program, or a shell
 * command or HTTP request for each operation. chaos/doc/CLIENTS.md describes the format. */
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/secrets.h"
#include "chaos/experiment/shorthand.h"
#include "chaos/experiment/type.h"
#include "proxy/base/secret.h"
#include "proxy/base/text.h"

#define SECRET_OPENING "{" TEMPLATE_SECRET
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789"

enum { CLIENT_WORDS_MAX = 256, ENVIRONMENT_MAX = 128, HEADERS_MAX = 32 };

#define NAME(NAME, name) #name
static const char *const request_names[] = {EXPERIMENT_REQUEST_LIST(NAME)};
static const char *const patterns[] = {EXPERIMENT_PATTERN_LIST(NAME)};
#undef NAME

const char *experiment_request_name(enum experiment_request_kind request_kind)
{
    return request_names[request_kind];
}

const char *experiment_pattern_name(enum experiment_pattern pattern)
{
    return patterns[pattern];
}

/* Searches for a variable, ignoring the shell's ${key} and the escaped form {{key}}. */
static const char *find_variable(const char *text, const char *variable)
{
    for (const char *at = text; (at = strstr(at, variable)); at++)
        if (at == text || (at[-1] != '$' && at[-1] != '{'))
            return at;
    return NULL;
}

/* Refuses forms such as $v{value}, which would expand to an undefined shell variable like $v512. */
[[nodiscard]]
static int check_names(const struct reader *reader, const struct document_node *node,
                       const char *const *more)
{
    char variable[24];
    for (const char *at = node->text; (at = strchr(at, '$')); at++) {
        /* $1 ends after its digit. */
        size_t length = strchr("0123456789", at[1]) ? 0 : strspn(at + 1, NAME_CHARACTERS);
        for (size_t i = 0; length && i < EXPERIMENT_VARIABLES_MAX && more[i]; i++) {
            snprintf(variable, sizeof(variable), "{%s}", more[i]);
            if (strncmp(at + 1 + length, variable, strlen(variable)) == 0)
                return reader_refuse(reader, node,
                                     "the shell would read $%.*s and the %s after it as one "
                                     "variable name: write ${%.*s}%s",
                                     (int)length, at + 1, more[i], (int)length, at + 1, variable);
        }
    }
    return 0;
}

/* Refuses a variable of another kind of request, which would be sent as literal text. */
[[nodiscard]]
static int check_operation(const struct reader *reader, const struct document_node *node,
                           const char *const *more)
{
    static const char *const all[] = {"{key}",  "{value}", "{element}",
                                      "{from}", "{to}",    "{offset}"};
    struct text known = {0};
    int result = 0;
    for (size_t i = 0; more && i < EXPERIMENT_VARIABLES_MAX && more[i]; i++)
        text_append(&known, "%s{%s}", i ? ", " : "", more[i]);
    for (size_t i = 0; !result && i < sizeof(all) / sizeof(all[0]); i++)
        if (find_variable(node->text, all[i]) && !strstr(text_get(&known), all[i]))
            result = reader_refuse(reader, node, "%s is not available here: %s%s", all[i],
                                   known.length ? "this operation has "
                                                : "it exists only in operations of the workload",
                                   text_get(&known));
    text_free(&known);
    return result;
}

/* Reads a template that may be the empty string. */
[[nodiscard]]
static int read_text(const struct reader *reader, const struct document_node *node,
                     const char *what, const char *const *more, char **text)
{
    if (node->kind != DOCUMENT_SCALAR || node->empty)
        return reader_refuse(reader, node, "%s must be a string", what);
    if (strlen(node->text) > READER_ARGUMENT_MAX)
        return reader_refuse(reader, node, "%s is longer than %d bytes", what, READER_ARGUMENT_MAX);
    *text = memory_copy_text(node->text);
    int result = experiment_check_template_with(reader, node, node->text, more);
    return result ? result : check_operation(reader, node, more);
}

[[nodiscard]]
static int read_template(const struct reader *reader, const struct document_node *node,
                         const char *what, const char *const *more, char **text)
{
    if (node->kind != DOCUMENT_SCALAR || node->empty || !node->text[0])
        return reader_refuse(reader, node, "%s must be a non-empty string", what);
    return read_text(reader, node, what, more, text);
}

/* Reads a map whose values are templates. */
[[nodiscard]]
static int read_pairs(const struct reader *reader, const struct document_node *node,
                      const char *what, size_t most, const char *const *more,
                      struct experiment_pair **pairs, size_t *count)
{
    if (node->kind != DOCUMENT_MAP || node->count > 2 * most)
        return reader_refuse(reader, node,
                             "%s must be a mapping {NAME: value} with at most %zu entries", what,
                             most);
    *pairs = memory_allocate_zeroed(node->count / 2, sizeof(**pairs));
    int result = 0;
    for (size_t i = 0; i < node->count && !result; i += 2) {
        const char *name = node->items[i]->text;
        struct experiment_pair *pair = &(*pairs)[*count];
        if (!*name || strpbrk(name, "=:\r\n"))
            return reader_refuse(reader, node->items[i], "'%.60s' is not a valid name in %s", name,
                                 what);
        pair->key = memory_copy_text(name);
        (*count)++;
        result = read_text(reader, node->items[i + 1], name, more, &pair->value);
    }
    return result;
}

/* ---- a program ------------------------------------------------------------------------------- */

[[nodiscard]]
static int read_command(const struct reader *reader, const struct document_node *node)
{
    struct experiment_words *words = &reader->experiment->cluster.client.command;
    struct document scratch = {0};
    int result = shorthand_split_command(reader, &node, &scratch);
    if (!result)
        result = reader_check_list(reader, node, "command", 1, CLIENT_WORDS_MAX);
    if (!result)
        words->items = memory_allocate_zeroed(node->count, sizeof(words->items[0]));
    for (size_t i = 0; i < node->count && !result; i++)
        result = (i ? read_text : read_template)(reader, node->items[i], "an argument", NULL,
                                                 &words->items[words->count++]);
    document_free(&scratch);
    return result;
}

[[nodiscard]]
static int read_answers(const struct reader *reader, const struct document_node *node)
{
    static const unsigned first = EXPERIMENT_REQUEST_FIRST_NAMED;
    int result = reader_check_list(reader, node, "answers", 1, EXPERIMENT_REQUESTS - first);
    for (size_t i = 0; i < node->count && !result; i++) {
        const char *name;
        unsigned which;
        result = reader_line(reader, node->items[i], "an answer", 60, &name);
        if (!result)
            result = reader_one_of(reader, node->items[i], "answer", request_names + first,
                                   EXPERIMENT_REQUESTS - first, &which);
        if (!result)
            reader->experiment->cluster.client.answers[first + which] = true;
    }
    return result;
}

[[nodiscard]]
static int read_shared(const struct reader *reader, const struct document_node *node)
{
    bool yes = node->kind == DOCUMENT_SCALAR && strcmp(node->text, "true") == 0;
    if (!yes && (node->kind != DOCUMENT_SCALAR || strcmp(node->text, "false") != 0))
        return reader_refuse(reader, node, "shared must be true or false");
    reader->experiment->cluster.client.shared = yes;
    return 0;
}

[[nodiscard]]
static int read_program(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"command", "answers", "shared",      "environment",
                                       "on_node", "queue",   "calls_others"};
    struct experiment_client *client = &reader->experiment->cluster.client;
    int result = reader_check_map(reader, node, "a client with a command", keys,
                                  sizeof(keys) / sizeof(keys[0]), 1);
    for (unsigned i = 0; i < EXPERIMENT_REQUEST_FIRST_NAMED; i++)
        client->answers[i] = true;
    const struct document_node *answers = document_get(node, "answers");
    const struct document_node *shared = document_get(node, "shared");
    if (!result)
        result = read_command(reader, document_get(node, "command"));
    if (!result && answers)
        result = read_answers(reader, answers);
    if (!result && document_get(node, "queue"))
        result = reader_flag(reader, document_get(node, "queue"), "queue", &client->is_queue);
    return !result && shared ? read_shared(reader, shared) : result;
}

/* ---- requests -------------------------------------------------------------------------------- */

static const char *const methods[] = {"get", "put", "post", "delete", "patch"};
enum { METHODS = sizeof(methods) / sizeof(methods[0]) };

/* Adds the NAME of each {env.NAME} in a part of an HTTP request to the experiment's secrets. */
[[nodiscard]]
static int read_secrets(const struct reader *reader, const struct document_node *node)
{
    struct experiment_words *secrets = &reader->experiment->secrets;
    for (const char *at = node->text; (at = find_variable(at, SECRET_OPENING));) {
        at += strlen(SECRET_OPENING);
        size_t length = strspn(at, NAME_CHARACTERS);
        if (!length || at[length] != '}')
            return reader_refuse(
                reader, node,
                "write a secret as {env.NAME}, with only letters, digits and '_' in its name");
        char *name = memory_must(strndup(at, length));
        experiment_add_unique_word(secrets, name);
        free(name);
        if (secrets->count > SECRETS_MAX)
            return reader_refuse(reader, node, "the file has more than %d secrets", SECRETS_MAX);
    }
    return 0;
}

/* A secret in a script is visible in the list of processes, so the file has to ask for that. */
[[nodiscard]]
static int read_script(const struct reader *reader, const struct document_node *node,
                       const char *what, const char *const *more, char **text)
{
    int result = read_template(reader, node, what, more, text);
    for (const char *at = *text; !result && (at = find_variable(at, SECRET_OPENING)); at++)
        if (!experiment_find_secret(&reader->experiment->cluster, at))
            return reader_refuse(reader, node,
                                 "write $NAME in a shell command, or list the NAME of {env.NAME} "
                                 "in the cluster's 'secrets'");
    return result;
}

[[nodiscard]]
static int read_http(const struct reader *reader, const struct document_node *node,
                     const char *const *more, struct experiment_request *request)
{
    int result = 0;
    for (size_t i = 0; i < METHODS && !result; i++) {
        const struct document_node *url = document_get(node, methods[i]);
        if (url && request->method)
            return reader_refuse(reader, url,
                                 "this request already has the method %s: give only one method",
                                 request->method);
        if (!url)
            continue;
        request->method = memory_copy_text(methods[i]);
        result =
            read_template(reader, url, "a URL", more, &request->url) ?: read_secrets(reader, url);
    }
    if (!result && !request->method)
        return reader_refuse(
            reader, node,
            "the request has no method: write, for example, {get: \"http://{address}:8080/\"}");
    const struct document_node *body = document_get(node, "body");
    const struct document_node *headers = document_get(node, "headers");
    if (!result && body)
        result =
            read_text(reader, body, "body", more, &request->body) ?: read_secrets(reader, body);
    if (result || !headers)
        return result;
    result = read_pairs(reader, headers, "headers", HEADERS_MAX, more, &request->headers,
                        &request->header_count);
    for (size_t i = 1; i < headers->count && !result; i += 2) {
        if (strpbrk(headers->items[i]->text, "\r\n"))
            return reader_refuse(reader, headers->items[i],
                                 "the value of a header can't contain a line break");
        result = read_secrets(reader, headers->items[i]);
    }
    return result;
}

[[nodiscard]]
static int check_http_keys(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[METHODS + 2] = {"get",   "put",  "post",   "delete",
                                                  "patch", "body", "headers"};
    return reader_check_map(reader, node, "an HTTP request", keys, METHODS + 2, 0);
}

int experiment_read_request(const struct reader *reader, const struct document_node *node,
                            struct experiment_request *request)
{
    const char *const *none = request_type_of(EXPERIMENT_REQUEST_READY)->variables;
    return node->kind == DOCUMENT_MAP
               ? read_http(reader, node, none, request)
               : read_script(reader, node, "a shell command", none, &request->command);
}

int experiment_check_regex(const struct reader *reader, const struct document_node *node,
                           const char *text)
{
    char why[100];
    regex_t compiled;
    int code = regcomp(&compiled, text, REG_EXTENDED | REG_NEWLINE);
    if (code == 0) {
        regfree(&compiled);
        return 0;
    }
    regerror(code, &compiled, why, sizeof(why));
    return reader_refuse(reader, node, "'%.60s' is not a valid extended regular expression: %s",
                         text, why);
}

[[nodiscard]]
static int read_pattern(const struct reader *reader, const struct document_node *node,
                        enum experiment_pattern which)
{
    const char *text;
    int result = reader_line(reader, node, patterns[which], READER_ARGUMENT_MAX, &text);
    if (!result)
        result = experiment_check_regex(reader, node, text);
    if (result)
        return result;
    reader->experiment->cluster.client.patterns[which] = memory_copy_text(text);
    return 0;
}

static const char *const *find_variables(const struct reader *reader, unsigned request_kind)
{
    const struct request_type *type = request_type_of(request_kind);
    bool differs = reader->experiment->cluster.client.calibrates && type->calibrated_variables[0];
    return differs ? type->calibrated_variables : type->variables;
}

static bool request_uses(const struct reader *reader, unsigned request_kind, const char *name)
{
    const struct experiment_request *request =
        &reader->experiment->cluster.client.requests[request_kind];
    const char *const *more = find_variables(reader, request_kind);
    if (!request->command && !request->url)
        return false;
    if (request->command)
        return experiment_template_uses(reader, request->command, true, more, name);
    bool uses =
        experiment_template_uses(reader, request->url, false, more, name) ||
        (request->body && experiment_template_uses(reader, request->body, false, more, name));
    for (size_t i = 0; i < request->header_count; i++)
        uses |= experiment_template_uses(reader, request->headers[i].value, false, more, name);
    return uses;
}

/* An operation that ignores one of its variables does something other than what the history
 * records, and a correct system would be blamed. The need for {key} depends on the workload,
 * and the length of a lease may be a setting of the server. */
[[nodiscard]]
static int check_variables(const struct reader *reader, const struct document_node *node,
                           unsigned request_kind)
{
    const struct request_type *type = request_type_of(request_kind);
    if (reader->experiment->cluster.client.calibrates && type->has_either_target)
        return request_uses(reader, request_kind, "key") ||
                       request_uses(reader, request_kind, "value")
                   ? 0
                   : reader_refuse(reader, node,
                                   "'remove' does not say what to delete: add {key} or {value}");
    for (size_t i = 0; i < EXPERIMENT_VARIABLES_MAX && type->variables[i]; i++) {
        const char *name = type->variables[i];
        bool is_optional = strcmp(name, "key") == 0 || strstr(name, "lease_") == name;
        if (reader->experiment->cluster.client.calibrates) /* See check_holder and `adds_one`. */
            is_optional |= strcmp(name, "owner") == 0 || type->may_add_one;
        if (!is_optional && !request_uses(reader, request_kind, name))
            return reader_refuse(reader, node,
                                 "'%s' does not use {%s}, so its results cannot be checked: add "
                                 "{%s} (${%s} and {{%s}} are not substituted)",
                                 request_names[request_kind], name, name, name, name);
    }
    return 0;
}

/* The first operation of each entry selects it. The first `required` ones must all be present. */
static const struct calibrated_workload {
    enum experiment_workload_kind kind;
    const char *operations[3];
    size_t required;
} calibrated_workloads[] = {
    {EXPERIMENT_UNIQUE_IDS, {"generate"}, 1},
    {EXPERIMENT_LOCK, {"acquire", "release", "renew"}, 2},
    {EXPERIMENT_COUNTER, {"add", "read"}, 2},
    {EXPERIMENT_BANK, {"transfer", "read"}, 2},
    {EXPERIMENT_REGISTER, {"cas", "write", "read"}, 3},
    {EXPERIMENT_UNIQUE_KEYS, {"write", "read", "remove"}, 2},
};

static bool has_unique_keys(enum experiment_workload_kind kind)
{
    return workload_type_of(kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
}

static const struct calibrated_workload *find_calibrated(const struct experiment_client *client)
{
    const struct calibrated_workload *entry = calibrated_workloads;
    while (!has_unique_keys(entry->kind) && !client->answers[request_find(entry->operations[0])])
        entry++;
    return entry;
}

[[nodiscard]]
static int check_calibrated_keys(const struct reader *reader, const struct document_node *node)
{
    static const char *const common[] = {"calibrate",   "setup",   "ready",       "role",
                                         "environment", "on_node", "avoid_ports", "keep_ports"};
    enum { COMMON = sizeof(common) / sizeof(common[0]), OPERATIONS = 3 };
    const struct calibrated_workload *entry = find_calibrated(&reader->experiment->cluster.client);
    const char *keys[OPERATIONS + COMMON];
    size_t count = 0;
    for (; count < OPERATIONS && entry->operations[count]; count++)
        keys[count] = entry->operations[count];
    memcpy(keys + count, common, sizeof(common));
    return reader_check_map(reader, node, "a calibrated client", keys, count + COMMON,
                            entry->required);
}

/* Sever also releases after an attempt that may have failed, so a release must name its hold. */
[[nodiscard]]
static int check_holder(const struct reader *reader, const struct document_node *node,
                        unsigned request_kind)
{
    struct experiment_client *client = &reader->experiment->cluster.client;
    const char *name = request_names[request_kind];
    if (!client->answers[request_kind])
        return 0;
    bool uses_token = request_uses(reader, request_kind, "token");
    bool uses_owner = request_uses(reader, request_kind, "owner");
    client->uses_token |= uses_token;
    if (!uses_token && !uses_owner)
        return reader_refuse(reader, document_get(node, name),
                             "'%s' could act on another client's lock: add {owner}, or {token} for "
                             "what 'acquire' has returned",
                             name);
    if (uses_owner && !request_uses(reader, EXPERIMENT_REQUEST_ACQUIRE, "owner"))
        return reader_refuse(reader, document_get(node, "acquire"),
                             "'%s' uses {owner}, but 'acquire' does not: add {owner} to it", name);
    return 0;
}

[[nodiscard]]
static int check_calibrated(const struct reader *reader, const struct document_node *node)
{
    struct experiment_client *client = &reader->experiment->cluster.client;
    int result = check_calibrated_keys(reader, node)
                     ?: check_holder(reader, node, EXPERIMENT_REQUEST_RELEASE)
                     ?: check_holder(reader, node, EXPERIMENT_REQUEST_RENEW);
    if (result)
        return result;
    client->writes_key = request_uses(reader, EXPERIMENT_REQUEST_WRITE, "key");
    client->reads_key = request_uses(reader, EXPERIMENT_REQUEST_READ, "key");
    const struct experiment_request *ready = &client->requests[EXPERIMENT_REQUEST_READY];
    if (client->answers[EXPERIMENT_REQUEST_READY] &&
        find_variable(ready->command ?: ready->url, "{port}"))
        return reader_refuse(reader, document_get(node, "ready"),
                             "'ready' runs before the calibration has found {port}: remove "
                             "'ready', or name the port, as in {port.client}");
    return 0;
}

[[nodiscard]]
static int read_avoided_ports(const struct reader *reader, const struct document_node *list)
{
    struct experiment_client *client = &reader->experiment->cluster.client;
    if (!client->calibrates)
        return reader_refuse(reader, list, "'avoid_ports' needs 'calibrate: true'");
    int result = reader_check_list(reader, list, "avoid_ports", 0, CLIENT_AVOIDED_PORTS_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        int64_t port = 0;
        result = reader_integer(reader, list->items[i], "port", 1, UINT16_MAX, &port);
        client->avoided_ports[i] = (uint16_t)port;
        client->avoided_count = i + 1;
    }
    return result;
}

[[nodiscard]]
static int read_keep_ports(const struct reader *reader, const struct document_node *flag)
{
    struct experiment_client *client = &reader->experiment->cluster.client;
    if (!client->calibrates)
        return reader_refuse(reader, flag, "'keep_ports' needs 'calibrate: true'");
    return reader_flag(reader, flag, "keep_ports", &client->keeps_ports);
}

[[nodiscard]]
static int read_requests(const struct reader *reader, const struct document_node *node)
{
    enum { KEYS = (int)EXPERIMENT_REQUESTS + (int)EXPERIMENT_PATTERNS + 5 };
    struct experiment_client *client = &reader->experiment->cluster.client;
    const char *keys[KEYS] = {
        [KEYS - 5] = "environment", "on_node", "calibrate", "avoid_ports", "keep_ports"};
    memcpy(keys, request_names, sizeof(request_names));
    memcpy(keys + EXPERIMENT_REQUESTS, patterns, sizeof(patterns));
    int result = reader_check_map(reader, node, "a client without a command", keys, KEYS, 0);
    if (!result)
        result =
            reader_flag(reader, document_get(node, "calibrate"), "calibrate", &client->calibrates);
    if (!result && document_get(node, "avoid_ports"))
        result = read_avoided_ports(reader, document_get(node, "avoid_ports"));
    if (!result && document_get(node, "keep_ports"))
        result = read_keep_ports(reader, document_get(node, "keep_ports"));
    for (unsigned i = 0; i < EXPERIMENT_REQUESTS && !result; i++) {
        const struct document_node *part = document_get(node, request_names[i]);
        struct experiment_request *request = &client->requests[i];
        if (!part)
            continue;
        client->answers[i] = true;
        if (request_type_of(i)->needs_program)
            return reader_refuse(reader, part,
                                 "transactions need a client program: give the client a 'command'");
        if (part->kind != DOCUMENT_MAP)
            result = read_script(reader, part, request_names[i], find_variables(reader, i),
                                 &request->command);
        else if ((result = check_http_keys(reader, part)) == 0)
            result = read_http(reader, part, find_variables(reader, i), request);
        if (!result && request->command)
            result = check_names(reader, part, find_variables(reader, i));
        if (!result)
            result = check_variables(reader, part, i);
    }
    for (unsigned i = 0; i < EXPERIMENT_PATTERNS && !result; i++) {
        const struct document_node *part = document_get(node, patterns[i]);
        result = part ? read_pattern(reader, part, (enum experiment_pattern)i) : 0;
    }
    return !result && client->calibrates ? check_calibrated(reader, node) : result;
}

/* ---- the section ----------------------------------------------------------------------------- */

int experiment_read_on_node(const struct reader *reader, const struct document_node *map,
                            struct experiment_client *client)
{
    const struct document_node *node = document_get(map, "on_node");
    int result = reader_flag(reader, node, "on_node", &client->on_node);
    if (!result && client->on_node && reader_adopts(reader))
        return reader_refuse(reader, node,
                             "'on_node' needs nodes that sever starts: remove it, and use a "
                             "command such as 'docker exec' to reach a container's files");
    return result;
}

/* On localhost, no fault applies to the connections of a program that runs on its node. Beside the
 * node, it sees the same localhost, and stays on the node's side of a partition. */
static int read_calls_others(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    bool calls_others;
    int result =
        reader_flag(reader, document_get(map, "calls_others"), "calls_others", &calls_others);
    if (calls_others && cluster->localhost)
        cluster->client.on_node = false;
    return result;
}

int experiment_read_client(const struct reader *reader, const struct document_node *cluster)
{
    const struct document_node *node = document_get(cluster, "client");
    struct experiment_cluster *here = &reader->experiment->cluster;
    if (!node && (!system_type_of(here->system)->answers_by_program || !here->has_system))
        return 0;
    if (!node)
        return reader_refuse(reader, document_get(cluster, "system"),
                             "the cluster has no 'client': add client: {command: [./driver.py, "
                             "\"{address}\"]}, or define its operations as shell commands");
    if (!system_type_of(here->system)->answers_by_program)
        return reader_refuse(reader, node, "'client' requires system: client");
    int result =
        document_get(node, "command") ? read_program(reader, node) : read_requests(reader, node);
    if (!result)
        result =
            experiment_read_on_node(reader, node, &here->client) ?: read_calls_others(reader, node);
    const struct document_node *environment = document_get(node, "environment");
    if (!result && environment)
        result = read_pairs(reader, environment, "environment", ENVIRONMENT_MAX, NULL,
                            &here->client.environment, &here->client.environment_count);
    if (!result && !here->leader_line && here->client.answers[EXPERIMENT_REQUEST_ROLE])
        here->leader_line = memory_copy_text("role:leader");
    return result;
}

/* Reports the request that the client lacks for this workload, and returns -EINVAL. */
[[nodiscard]]
static int refuse_lack(const struct reader *reader, const struct document_node *workload,
                       const char *request_kind)
{
    const char *kind = workload_type_of(reader->experiment->workload.kind)->name;
    if (request_type_of(request_find(request_kind))->needs_program)
        return reader_refuse(reader, workload,
                             "transactions need a client program: give the client a 'command'");
    return reader_refuse(reader, workload, "the client has no '%s', which the %s workload needs",
                         request_kind, kind);
}

/* A bank's read returns all accounts, so it has no key. A token may stand for its lock. */
static bool lacks_key(const struct reader *reader, unsigned request_kind)
{
    const struct experiment *experiment = reader->experiment;
    const char *first = request_type_of(request_kind)->variables[0];
    return experiment->cluster.client.command.count == 0 && experiment->workload.keys > 1 &&
           workload_type_of(experiment->workload.kind)->data != WORKLOAD_DATA_ACCOUNTS && first &&
           strcmp(first, "key") == 0 && !request_uses(reader, request_kind, "key") &&
           !(experiment->cluster.client.uses_token && request_uses(reader, request_kind, "token"));
}

/* A cas and a removal are sent only for a value that the client has seen. */
static bool needs_known_value(const struct request_type *type)
{
    return type->output == REQUEST_PRINTS_NOTHING && !type->locks &&
           (type->compares || type->may_miss);
}

/* Checks that the client supports every operation in the mix. Without an explicit mix, a register
 * workload uses only the supported operations. */
[[nodiscard]]
static int check_mix(const struct reader *reader, const struct document_node *workload)
{
    struct experiment_workload *here = &reader->experiment->workload;
    const struct workload_mix *mix = workload_type_of(here->kind)->mix;
    const struct document_node *given = document_get(workload, "mix");
    const struct workload_mix *conditional = NULL;
    unsigned sum = 0;
    for (unsigned i = 0; i < EXPERIMENT_MIX_MAX && mix[i].name; i++) {
        unsigned request_kind = request_find(mix[i].name);
        if (here->weights[i] == 0)
            continue;
        bool can = reader->experiment->cluster.client.answers[request_kind];
        if (here->weights[i] && !can && given)
            return reader_refuse(
                reader, given,
                "the client does not define '%s': add it to the client, or remove it from the mix",
                mix[i].name);
        if (here->weights[i] && !can && !workload_type_of(here->kind)->adapts_mix)
            return refuse_lack(reader, workload, mix[i].name);
        if (can && lacks_key(reader, request_kind))
            return reader_refuse(
                reader, document_get(workload, "keys") ? document_get(workload, "keys") : workload,
                "the workload has %u keys, but '%s' does not use {key}: add {key} "
                "to it, or write keys: 1",
                here->keys, mix[i].name);
        here->weights[i] = can ? here->weights[i] : 0;
        sum += here->weights[i];
        if (here->weights[i] && needs_known_value(request_type_of(request_kind)))
            conditional = &mix[i];
    }
    if (conditional && sum == here->weights[conditional - mix] &&
        !reader->experiment->cluster.client.answers[EXPERIMENT_REQUEST_READ])
        return reader_refuse(reader, given ?: workload,
                             "'%s' needs a value that the client has read or written: give the "
                             "client a 'read', or add writes to the mix",
                             conditional->name);
    return sum ? 0
               : reader_refuse(reader, workload,
                               "the client has no read, write or cas: the register workload needs "
                               "at least one of them");
}

[[nodiscard]]
static int check_lock_client(const struct reader *reader, const struct document_node *workload)
{
    struct experiment *experiment = reader->experiment;
    if (experiment->cluster.client.command.count > 0) {
        /* The program of a lock has no `read` that could show that a node is ready. */
        experiment->cluster.client.answers[EXPERIMENT_REQUEST_READ] = false;
        return 0;
    }
    if (experiment->workload.renews && lacks_key(reader, EXPERIMENT_REQUEST_RENEW))
        return reader_refuse(reader, workload,
                             "the workload has several keys, but 'renew' does not use {key}: add "
                             "{key} to it, or write keys: 1");
    if (!experiment->workload.lease_ms &&
        (request_uses(reader, EXPERIMENT_REQUEST_ACQUIRE, "lease_s") ||
         request_uses(reader, EXPERIMENT_REQUEST_ACQUIRE, "lease_ms")))
        return reader_refuse(
            reader, workload,
            "'acquire' uses a lease, but the workload has none: add one, as in lease: 2s");
    return 0;
}

[[nodiscard]]
static int check_calibrated_workload(const struct reader *reader,
                                     const struct document_node *workload)
{
    struct experiment *experiment = reader->experiment;
    const struct calibrated_workload *entry = find_calibrated(&experiment->cluster.client);
    if (workload_type_of(entry->kind)->data == WORKLOAD_DATA_COUNTER)
        experiment->workload.adds_one = !request_uses(reader, EXPERIMENT_REQUEST_ADD, "value");
    if (entry->kind == experiment->workload.kind)
        return 0;
    if (has_unique_keys(entry->kind))
        return reader_refuse(reader, workload,
                             "a calibrated client with 'write' and 'read' needs kind: unique-keys; "
                             "for a register, add 'cas'");
    return reader_refuse(reader, workload, "a calibrated client with '%s' needs kind: %s",
                         entry->operations[0], workload_type_of(entry->kind)->name);
}

int experiment_check_client(const struct reader *reader, const struct document_node *workload)
{
    const bool *answers = reader->experiment->cluster.client.answers;
    if (!system_type_of(reader->experiment->cluster.system)->answers_by_program)
        return 0;
    bool calibrates = reader->experiment->cluster.client.calibrates;
    int result = calibrates ? check_calibrated_workload(reader, workload) : 0;
    if (result || (calibrates && has_unique_keys(reader->experiment->workload.kind)))
        return result;
    result = check_mix(reader, workload);
    if (!result && workload_type_of(reader->experiment->workload.kind)->data == WORKLOAD_DATA_LOCKS)
        return check_lock_client(reader, workload);
    if (result || workload_type_of(reader->experiment->workload.kind)->data != WORKLOAD_DATA_SET)
        return result;
    return answers[EXPERIMENT_REQUEST_FINAL] || answers[EXPERIMENT_REQUEST_READ]
               ? 0
               : reader_refuse(
                     reader, workload,
                     "the client has no 'final' or 'read' to list the elements at the end");
}

static void free_pairs(struct experiment_pair *pairs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(pairs[i].key);
        free(pairs[i].value);
    }
    free(pairs);
}

void experiment_free_client(struct experiment_client *client)
{
    for (size_t i = 0; i < client->command.count; i++)
        free(client->command.items[i]);
    free(client->command.items);
    for (size_t i = 0; i < EXPERIMENT_REQUESTS; i++) {
        struct experiment_request *request = &client->requests[i];
        free(request->command);
        free(request->method);
        free(request->url);
        free(request->body);
        free_pairs(request->headers, request->header_count);
    }
    for (size_t i = 0; i < EXPERIMENT_PATTERNS; i++)
        free(client->patterns[i]);
    free_pairs(client->environment, client->environment_count);
}
