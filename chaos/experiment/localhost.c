/* Reads and writes the keys of a cluster on localhost. */
#include "chaos/experiment/localhost.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { PATH_BYTES_MAX = 1024 };

bool experiment_has_procfile(const struct experiment_cluster *cluster)
{
    return cluster->localhost && cluster->localhost->procfile;
}

bool experiment_server_has_port(const struct experiment_server *server, uint16_t port)
{
    for (size_t i = 0; i < server->port_count; i++)
        if (server->ports[i] == port)
            return true;
    return false;
}

bool experiment_server_is_worker(const struct experiment_server *server)
{
    return server->daemon_count && !server->port_count && !server->argument[0];
}

bool experiment_server_add_daemon(struct experiment_server *server, const char *pattern)
{
    for (size_t i = 0; i < server->daemon_count; i++)
        if (strcmp(server->daemons[i], pattern) == 0)
            return true;
    if (server->daemon_count == DAEMON_PATTERNS_MAX)
        return false;
    snprintf(server->daemons[server->daemon_count++], DAEMON_PATTERN_MAX, "%s", pattern);
    return true;
}

uint16_t experiment_port_of(const struct experiment_cluster *cluster, size_t node, size_t port)
{
    return cluster->localhost ? cluster->localhost->servers[node].ports[port]
                              : cluster->ports[port].port;
}

const char *experiment_resolve_port(const struct experiment_cluster *cluster, const char *word)
{
    const char *name = word;
    int64_t port;
    if (!cluster->localhost || word[0] != ':' ||
        units_parse_integer(word + 1, 1, UINT16_MAX, "port", &port, NULL))
        return word;
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (!experiment_server_has_port(&cluster->localhost->servers[i], (uint16_t)port))
            continue;
        if (name != word)
            return word;
        name = cluster->nodes[i];
    }
    return name;
}

static bool is_listed(const char *list, const char *key)
{
    const char *at = list;
    while (*key && (at = strstr(at + 1, key)))
        if (at[-1] == ' ' && at[strlen(key)] == ' ')
            return true;
    return false;
}

bool experiment_can_name_node(const struct experiment_cluster *cluster, const char *name)
{
    return *name && !experiment_find_nodes(cluster, name) && !reader_is_reserved(name) &&
           !is_listed(" " LOCALHOST_LAUNCHER " gateway localhost client clocks ", name);
}

[[nodiscard]]
static int refuse_keys(const struct reader *reader, const struct document_node *map,
                       const char *keys, const char *why)
{
    for (size_t i = 0; map->kind == DOCUMENT_MAP && i < map->count; i += 2)
        if (is_listed(keys, map->items[i]->text))
            return reader_refuse(reader, map->items[i], "'%s' %s", map->items[i]->text, why);
    return 0;
}

[[nodiscard]]
static int check_keys(const struct reader *reader, const struct document_node *map)
{
    return refuse_keys(reader, map, " ports ",
                       "does not apply on localhost, where each node has its own: list them as in "
                       "nodes: {n1: 7001, n2: 7002}, and use them as {port}")
               ?: refuse_keys(reader, map,
                              " files init also first start user private subnet dns membership "
                              "compose health image after aliases hostname address optional ",
                              "does not apply on localhost, where the cluster starts as it does "
                              "without Sever: remove it");
}

static bool is_daemon(const struct document_node *entry)
{
    return entry->kind == DOCUMENT_SCALAR &&
           strncmp(entry->text, DAEMON_PREFIX, strlen(DAEMON_PREFIX)) == 0;
}

[[nodiscard]]
static int read_daemon(const struct reader *reader, const struct document_node *entry,
                       struct experiment_server *server)
{
    const char *text = "";
    int result = reader_line(reader, entry, "a daemon",
                             strlen(DAEMON_PREFIX) + DAEMON_PATTERN_MAX - 1, &text);
    if (result)
        return result;
    text += strlen(DAEMON_PREFIX);
    text += strspn(text, " ");
    if (!*text || memchr(text, '/', strcspn(text, " ")))
        return reader_refuse(reader, entry,
                             "write the name of the program without its directory, as in "
                             "'" DAEMON_PREFIX "repmgrd node1.conf'");
    if (!experiment_server_add_daemon(server, text))
        return reader_refuse(reader, entry, "a node can have at most %d daemons: remove one",
                             DAEMON_PATTERNS_MAX);
    return 0;
}

/* An entry is a port, an address with a port, an argument of the server's command, or a daemon. */
[[nodiscard]]
static int read_entry(const struct reader *reader, const struct document_node *entry,
                      struct experiment_server *server)
{
    const char *text = "";
    struct address address;
    int64_t port = 0;
    if (is_daemon(entry))
        return read_daemon(reader, entry, server);
    int result = reader_line(reader, entry, "a port or an argument", RULESET_NAME_MAX - 1, &text);
    if (!result && !text[strspn(text, "0123456789")]) {
        result = reader_integer(reader, entry, "port", 1, UINT16_MAX, &port);
    } else if (!result && !address_parse(text, &address, NULL) && address_port(&address)) {
        port = address_port(&address);
        address_format_host(&address, server->address);
    } else if (!result && server->argument[0]) {
        return reader_refuse(reader, entry, "only one argument can select a node: remove this one");
    } else {
        snprintf(server->argument, sizeof(server->argument), "%s", text);
    }
    for (const struct experiment_server *other = reader->experiment->cluster.localhost->servers;
         !result && port && other <= server; other++)
        if (experiment_server_has_port(other, (uint16_t)port) &&
            strcmp(other->address, server->address) == 0)
            return reader_refuse(reader, entry, "port %d is listed twice: remove one", (int)port);
    if (port)
        server->ports[server->port_count++] = (uint16_t)port;
    return result;
}

[[nodiscard]]
static int read_server(const struct reader *reader, const struct document_node *value,
                       struct experiment_server *server)
{
    if (value->kind == DOCUMENT_SCALAR)
        return value->empty ? 0 : read_entry(reader, value, server);
    unsigned daemon_count = 0;
    for (size_t i = 0; i < value->count; i++)
        daemon_count += is_daemon(value->items[i]);
    int result =
        reader_check_list(reader, value, "a node's ports", 0, SERVER_PORTS_MAX + daemon_count);
    for (size_t i = 0; !result && i < value->count; i++)
        result = read_entry(reader, value->items[i], server);
    return result;
}

[[nodiscard]]
static int read_path(const struct reader *reader, const struct document_node *value, char **path)
{
    const char *text = "";
    int result = reader_line(reader, value, "a path", PATH_BYTES_MAX, &text);
    *path = memory_copy_text(text);
    return result;
}

/* The nodes that a wrap adds later get the directory too. */
[[nodiscard]]
static int read_common_data(const struct reader *reader, const struct document_node *path)
{
    int result = 0;
    for (size_t i = 0; !result && i < EXPERIMENT_NODES_MAX; i++)
        result = read_path(reader, path, &reader->experiment->cluster.localhost->data[i]);
    return result;
}

[[nodiscard]]
static int read_data(const struct reader *reader, const struct document_node *map)
{
    if (map->kind == DOCUMENT_SCALAR && !map->empty)
        return read_common_data(reader, map);
    int result =
        map->kind == DOCUMENT_MAP
            ? 0
            : reader_refuse(
                  reader, map,
                  "data must be a map such as {n1: data/1}, or one directory for all nodes");
    for (size_t i = 0, node; !result && i < map->count; i += 2)
        result = experiment_read_launch_name(reader, map->items[i], &node)
                     ?: read_path(reader, map->items[i + 1],
                                  &reader->experiment->cluster.localhost->data[node]);
    return result;
}

[[nodiscard]]
static int read_fresh(const struct reader *reader, const struct document_node *list)
{
    struct experiment_words *paths = &reader->experiment->cluster.localhost->fresh;
    int result = reader_check_list(reader, list, "fresh", 0, LOCALHOST_FRESH_MAX);
    for (size_t i = 0; !result && i < list->count; i++) {
        char *path;
        result = read_path(reader, list->items[i], &path);
        ARRAY_APPEND(paths->items, paths->count, path);
        if (!result && (!experiment_path_is_beneath(path) || !path[strspn(path, "./")]))
            return reader_refuse(reader, list->items[i],
                                 "'%.60s' is not below the experiment's directory: write a "
                                 "relative path without '..'",
                                 path);
    }
    return result;
}

[[nodiscard]]
static int read_jobs(const struct reader *reader, const struct document_node *list)
{
    struct experiment_localhost *own = reader->experiment->cluster.localhost;
    if (!own->procfile)
        return reader_refuse(reader, list,
                             "on localhost, 'jobs' names lines of a Procfile: use 'once' instead");
    int result = reader_check_list(reader, list, "jobs", 0, EXPERIMENT_NODES_MAX);
    for (size_t i = 0; !result && i < list->count; i++)
        result = reader_add_node(reader, list->items[i], "jobs", &own->jobs);
    return result;
}

static int accept_argument(const struct reader *reader, const struct document_node *argument)
{
    (void)reader;
    (void)argument;
    return 0;
}

/* A wrap adds nodes while it runs, so the arrays get their full size. */
static void make_room(struct experiment_cluster *cluster)
{
    cluster->localhost = memory_allocate_zeroed(1, sizeof(*cluster->localhost));
    cluster->nodes = memory_resize(cluster->nodes, EXPERIMENT_NODES_MAX, sizeof(*cluster->nodes));
    free(cluster->launches);
    cluster->launches = memory_allocate_zeroed(EXPERIMENT_NODES_MAX, sizeof(*cluster->launches));
    for (; cluster->port_count < SERVER_PORTS_MAX; cluster->port_count++)
        text_format_decimal((int64_t)cluster->port_count + 1,
                            cluster->ports[cluster->port_count].name);
    snprintf(cluster->ports[0].name, RULESET_NAME_MAX, "client");
    cluster->ready_within_ns = 120 * NS_PER_S; /* A launcher may build its servers first. */
}

[[nodiscard]]
static int read_restarts(const struct reader *reader, const struct document_node *node)
{
    static const char *const names[] = {"server", "script"};
    struct experiment_localhost *own = reader->experiment->cluster.localhost;
    unsigned index = 0;
    int result = reader_one_of(reader, node, "restarts", names, 2, &index);
    own->restarts = index == 0 ? RESTARTS_SERVER : RESTARTS_SCRIPT;
    if (!result && own->restarts == RESTARTS_SERVER && !own->launcher.count)
        return reader_refuse(reader, node,
                             "without a launcher, a restart repeats the node's whole command: "
                             "remove 'restarts'");
    return result;
}

int experiment_read_localhost(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *part = document_get(map, "overrides");
    if (!cluster_type_of(cluster->network)->runs_in_project)
        return refuse_keys(reader, map, " launcher terminal restarts procfile data fresh ",
                           "needs 'network: localhost'");
    make_room(cluster);
    cluster->is_closed = true; /* The key `allow` is read later. */
    struct experiment_localhost *own = cluster->localhost;
    int result = check_keys(reader, map);
    for (size_t i = 1; !result && part && part->kind == DOCUMENT_MAP && i < part->count; i += 2)
        result = check_keys(reader, part->items[i]);
    part = document_get(map, "nodes");
    for (size_t i = 0; !result && part->kind == DOCUMENT_MAP && i < cluster->node_count; i++)
        result = read_server(reader, part->items[2 * i + 1], &own->servers[i]);
    if (!result &&
        (reader_is_node(reader, LOCALHOST_LAUNCHER) || reader_is_node(reader, "gateway")))
        return reader_refuse(reader, part,
                             "the names launcher and gateway are reserved: choose another name");
    if (!result && (part = document_get(map, "launcher")))
        result = experiment_read_command(reader, part, "launcher", accept_argument, &own->launcher);
    if (!result && (part = document_get(map, "terminal")))
        result =
            own->launcher.count
                ? reader_flag(reader, part, "terminal", &own->has_terminal)
                : reader_refuse(reader, part, "'terminal' applies only to a 'launcher': remove it");
    if (!result && (part = document_get(map, "restarts")))
        result = read_restarts(reader, part);
    if (!result && (part = document_get(map, "procfile")))
        result = read_path(reader, part, &own->procfile);
    if (!result && (part = document_get(map, "jobs")))
        result = read_jobs(reader, part);
    if (!result && (part = document_get(map, "data")))
        result = read_data(reader, part);
    return !result && (part = document_get(map, "fresh")) ? read_fresh(reader, part) : result;
}

void experiment_free_localhost(struct experiment_localhost *localhost)
{
    if (!localhost)
        return;
    for (size_t i = 0; i < EXPERIMENT_NODES_MAX; i++)
        free(localhost->data[i]);
    experiment_free_words(&localhost->launcher);
    experiment_free_words(&localhost->fresh);
    free(localhost->procfile);
    free(localhost);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void append_word(struct text *list, const char *word)
{
    struct document_node scalar = {.kind = DOCUMENT_SCALAR, .text = memory_copy_text(word)};
    text_append(list, "%s", strchr("[{", list->data[list->length - 1]) ? "" : ", ");
    json_t *script = strchr(word, '\n') ? json_string(word) : NULL;
    char *quoted = json_dumps(script, JSON_ENCODE_ANY); /* Its line breaks are easier to read. */
    if (quoted)
        text_append(list, "%s", quoted);
    else
        experiment_write_value(&scalar, list);
    free(quoted);
    json_decref(script);
    free(scalar.text);
}

/* Only its address tells such a node from the other. */
static bool shares_a_port(const struct experiment_cluster *cluster, size_t node)
{
    const struct experiment_server *servers = cluster->localhost->servers;
    for (size_t i = 0; i < servers[node].port_count - servers[node].random_count; i++)
        for (size_t other = 0; other < cluster->node_count; other++)
            if (other != node &&
                experiment_server_has_port(&servers[other], servers[node].ports[i]))
                return true;
    return false;
}

static void append_server(struct text *out, const struct experiment_server *server,
                          bool shares_port)
{
    text_append(out, ": [");
    for (size_t i = 0; i < server->port_count - server->random_count; i++) {
        char entry[ADDRESS_TEXT_MAX];
        snprintf(entry, sizeof(entry), "%s:%u", server->address, server->ports[i]);
        append_word(out, i == 0 && shares_port ? entry : strrchr(entry, ':') + 1);
    }
    if (server->argument[0])
        append_word(out, server->argument);
    for (size_t i = 0; i < server->daemon_count; i++) {
        char entry[sizeof(DAEMON_PREFIX) + DAEMON_PATTERN_MAX];
        snprintf(entry, sizeof(entry), DAEMON_PREFIX "%s", server->daemons[i]);
        append_word(out, entry);
    }
    text_append(out, "]");
}

size_t experiment_edit_localhost(const struct experiment_cluster *cluster,
                                 struct text texts[LOCALHOST_EDITS],
                                 struct experiment_edit edits[LOCALHOST_EDITS])
{
    static const char *const keys[] = {"nodes", "without_clients", "launcher", "fresh", "jobs"};
    const size_t key_count = sizeof(keys) / sizeof(keys[0]);
    const struct experiment_localhost *own = cluster->localhost;
    for (size_t i = 0; i < key_count; i++)
        text_append(&texts[i], i < 2 ? "{" : "[");
    for (size_t i = 0; i < cluster->node_count; i++) {
        append_word(&texts[0], cluster->nodes[i]);
        append_server(&texts[0], &own->servers[i], shares_a_port(cluster, i));
        if (node_set_has(own->jobs, i))
            append_word(&texts[4], cluster->nodes[i]);
        if (!node_set_has(cluster->clientless, i))
            continue;
        append_word(&texts[1], cluster->nodes[i]);
        text_append(&texts[1], ": %svoting", node_set_has(cluster->non_voters, i) ? "non-" : "");
    }
    for (size_t i = 0; i < own->launcher.count; i++)
        append_word(&texts[2], own->launcher.items[i]);
    for (size_t i = 0; i < own->fresh.count; i++)
        append_word(&texts[3], own->fresh.items[i]);
    size_t count = 0;
    for (size_t i = 0; i < key_count; i++) {
        text_append(&texts[i], i < 2 ? "}" : "]");
        if (texts[i].length > 2)
            edits[count++] = (struct experiment_edit){"cluster", keys[i], texts[i].data};
    }
    if (own->restarts == RESTARTS_SCRIPT)
        edits[count++] = (struct experiment_edit){"cluster", "restarts", "script"};
    return count;
}
