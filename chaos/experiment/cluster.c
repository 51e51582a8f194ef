/* This file reads the cluster section, except for what runs on the nodes (launch.c). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/image.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

enum { ENVIRONMENT_MAX = 128, LEADER_LINE_MAX = 256, PATH_LENGTH_MAX = 1024 };

static int read_node_names(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    int result = reader_check_list(reader, node, "nodes", 1, EXPERIMENT_NODES_MAX);
    if (result)
        return result;
    cluster->nodes = memory_allocate_zeroed(node->count, sizeof(cluster->nodes[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        const char *name;
        result =
            reader_line(reader, node->items[i], "the node's name", RULESET_NAME_MAX - 1, &name);
        if (!result)
            result = reader_check_node_name(reader, node->items[i], name);
        if (!result)
            snprintf(cluster->nodes[cluster->node_count++], RULESET_NAME_MAX, "%s", name);
    }
    return result;
}

static int read_nodes(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    if (node->kind == DOCUMENT_LIST)
        return read_node_names(reader, node);
    int64_t count;
    int result = reader_integer(reader, node, "number of nodes", 1, EXPERIMENT_NODES_MAX, &count);
    if (result)
        return result;
    cluster->nodes = memory_allocate_zeroed((size_t)count, sizeof(cluster->nodes[0]));
    for (; cluster->node_count < (size_t)count; cluster->node_count++)
        snprintf(cluster->nodes[cluster->node_count], RULESET_NAME_MAX, "n%zu",
                 cluster->node_count + 1);
    return 0;
}

/* Ports are required only with `network: routes`. */
static int read_ports(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node = document_get(map, "ports");
    if (!node && !cluster_type_of(cluster->network)->relays_streams)
        return 0;
    if (!node)
        return reader_refuse(reader, map, "the cluster needs the key 'ports'");
    if (node->kind != DOCUMENT_MAP || node->count == 0)
        return reader_refuse(
            reader, node,
            "ports must map names to port numbers, such as {client: 6379, peer: 16379}");
    for (size_t i = 0; i < node->count; i += 2) {
        const struct document_node *key = node->items[i];
        if (cluster->port_count == EXPERIMENT_PORTS_MAX)
            return reader_refuse(reader, key, "a node may have at most %d ports",
                                 EXPERIMENT_PORTS_MAX);
        size_t plain = strspn(key->text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                         "0123456789_-");
        if (key->text[plain] || plain == 0 || plain >= RULESET_NAME_MAX)
            return reader_refuse(
                reader, key, "'%.60s' is not a valid port name: use letters, digits, '_' and '-'",
                key->text);
        int64_t number;
        int result = reader_integer(reader, node->items[i + 1], "port", 1, UINT16_MAX, &number);
        if (result)
            return result;
        for (size_t j = 0; j < cluster->port_count; j++)
            if (cluster->ports[j].port == number)
                return reader_refuse(reader, node->items[i + 1],
                                     "port %d is already named '%s': give each port its own number",
                                     (int)number, cluster->ports[j].name);
        struct experiment_port *port = &cluster->ports[cluster->port_count++];
        snprintf(port->name, sizeof(port->name), "%s", key->text);
        port->port = (uint16_t)number;
    }
    return 0;
}

static int read_environment(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    if (node->kind != DOCUMENT_MAP || node->count > (size_t)2 * ENVIRONMENT_MAX)
        return reader_refuse(reader, node,
                             "environment must be a map {KEY: value} of at most %d variables",
                             ENVIRONMENT_MAX);
    cluster->environment = memory_allocate_zeroed(node->count / 2, sizeof(cluster->environment[0]));
    int result = 0;
    for (size_t i = 0; i < node->count && !result; i += 2) {
        const struct document_node *key = node->items[i], *value = node->items[i + 1];
        if (key->text[0] == '\0' || strchr(key->text, '='))
            return reader_refuse(
                reader, key, "'%.60s' is not a valid name for an environment variable", key->text);
        if (value->kind != DOCUMENT_SCALAR || strlen(value->text) > READER_ARGUMENT_MAX)
            return reader_refuse(reader, value, "%.60s must be a string of at most %d bytes",
                                 key->text, READER_ARGUMENT_MAX);
        result =
            experiment_check_template(reader, value, value->text, cluster->peer_template != NULL);
        cluster->environment[cluster->environment_count++] =
            (struct experiment_pair){memory_copy_text(key->text), memory_copy_text(value->text)};
    }
    return result;
}

static int read_ready(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"within"};
    int result = reader_check_map(reader, node, "ready", keys, 1, 1);
    return result ? result
                  : reader_duration(reader, document_get(node, "within"), "within", NS_PER_MS,
                                    3600 * NS_PER_S, &reader->experiment->cluster.ready_within_ns);
}

static int read_simulate_startup(const struct reader *reader, const struct document_node *node)
{
    return reader_flag(reader, node, "simulate_startup",
                       &reader->experiment->cluster.simulates_startup);
}

static int read_silent_power_off(const struct reader *reader, const struct document_node *node)
{
    bool is_silent = true;
    int result = reader_flag(reader, node, "silent_power_off", &is_silent);
    reader->experiment->cluster.power_off_only_kills = !is_silent;
    return result;
}

const char *experiment_network_name(enum experiment_network network)
{
    return cluster_type_of(network)->network;
}

int experiment_parse_network(const char *text, enum experiment_network *network,
                             struct error *error)
{
    for (enum experiment_network i = 0; i < EXPERIMENT_NETWORKS; i++) {
        if (strcmp(text, experiment_network_name(i)) != 0)
            continue;
        *network = i;
        return 0;
    }
    return error_set(error, -EINVAL, "unknown network '%.60s': write routes, lab or adopt", text);
}

static int read_network(const struct reader *reader, const struct document_node *node)
{
    const char *text;
    struct error cause = {0};
    if (!node)
        return 0;
    int result = reader_line(reader, node, "network", RULESET_NAME_MAX, &text);
    if (!result && experiment_parse_network(text, &reader->experiment->cluster.network, &cause) < 0)
        result = reader_refuse_as(reader, node, &cause);
    return result;
}

static int read_system(const struct reader *reader, const struct document_node *node)
{
    const char *text, *names[EXPERIMENT_SYSTEMS];
    unsigned system;
    for (unsigned i = 0; i < EXPERIMENT_SYSTEMS; i++)
        names[i] = system_type_of((enum experiment_system)i)->name;
    int result = reader_line(reader, node, "system", 60, &text);
    for (system = 0; !result && system < EXPERIMENT_SYSTEMS; system++)
        if (strcmp(text, names[system]) == 0) {
            reader->experiment->cluster.system = (enum experiment_system)system;
            reader->experiment->cluster.has_system = true;
            return 0;
        }
    struct text choice = {0};
    if (!result)
        result = reader_refuse(reader, node,
                               "unknown system '%s': write %s, which works with any other system; "
                               "'sever init' writes a first experiment for it",
                               text, reader_append_choice(&choice, names, EXPERIMENT_SYSTEMS));
    text_free(&choice);
    return result;
}

static int read_first(const struct reader *reader, const struct document_node *node)
{
    return reader_node_name(reader, node, "first", reader->experiment->cluster.first);
}

static int read_start(const struct reader *reader, const struct document_node *node)
{
    static const char *const ways[] = {"together", "one by one"};
    const char *text;
    unsigned way = 0;
    int result = reader_line(reader, node, "start", 60, &text);
    if (!result)
        result = reader_one_of(reader, node, "start", ways, 2, &way);
    reader->experiment->cluster.one_by_one = way == 1;
    return result;
}

static int read_user(const struct reader *reader, const struct document_node *node)
{
    const char *name;
    int result = reader_line(reader, node, "user", RULESET_NAME_MAX - 1, &name);
    if (!result)
        snprintf(reader->experiment->cluster.user, RULESET_NAME_MAX, "%s", name);
    return result;
}

static int read_subnet(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *text;
    int result = reader_line(reader, node, "subnet", sizeof(cluster->subnet) - 1, &text);
    if (!result)
        snprintf(cluster->subnet, sizeof(cluster->subnet), "%s", text);
    return result;
}

static int read_dns(const struct reader *reader, const struct document_node *node)
{
    return reader_node_name(reader, node, "dns", reader->experiment->cluster.dns);
}

static int read_minority_exit(const struct reader *reader, const struct document_node *node)
{
    return experiment_read_statuses(reader, node, "minority_exit",
                                    reader->experiment->cluster.minority_exits);
}

static int read_private(const struct reader *reader, const struct document_node *node)
{
    struct experiment_words *directories = &reader->experiment->cluster.private_directories;
    int result = reader_check_list(reader, node, "private", 1, EXPERIMENT_FILES_MAX);
    if (result)
        return result;
    directories->items = memory_allocate_zeroed(node->count, sizeof(directories->items[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        const char *path = "";
        result = reader_line(reader, node->items[i], "a directory", PATH_LENGTH_MAX, &path);
        if (!result && path[0] != '/')
            return reader_refuse(
                reader, node->items[i],
                "'%.60s' is not an absolute path: write one such as /var/lib/mysql", path);
        if (!result)
            directories->items[directories->count++] = memory_copy_text(path);
    }
    return result;
}

static int read_privileged(const struct reader *reader, const struct document_node *node)
{
    bool yes = node->kind == DOCUMENT_SCALAR && strcmp(node->text, "true") == 0;
    if (!yes && (node->kind != DOCUMENT_SCALAR || strcmp(node->text, "false") != 0))
        return reader_refuse(reader, node, "privileged must be true or false");
    reader->experiment->cluster.privileged = yes;
    return 0;
}

static int read_vote(const struct reader *reader, const struct document_node *key,
                     const struct document_node *value)
{
    static const char *const votes[] = {"voting", "non-voting"};
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    node_set node = 0;
    const char *text;
    unsigned vote = 0;
    int result = reader_add_node(reader, key, "without_clients", &node);
    if (!result)
        result = reader_line(reader, value, "the kind of node", 60, &text);
    if (!result)
        result = reader_one_of(reader, value, "kind of node", votes, 2, &vote);
    cluster->clientless |= node;
    if (vote == 1)
        cluster->non_voters |= node;
    if (vote == 1 || !system_type_of(cluster->system)->any_voter_leads)
        cluster->unqueried |= node;
    return result;
}

static int read_without_clients(const struct reader *reader, const struct document_node *node)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    int result = 0;
    if (node->kind != DOCUMENT_MAP)
        return reader_refuse(reader, node,
                             "without_clients must say whether each node votes, as in {witness: "
                             "voting, proxy: non-voting}");
    for (size_t i = 0; i < node->count && !result; i += 2)
        result = read_vote(reader, node->items[i], node->items[i + 1]);
    if (!result && cluster->clientless && cluster->clientless == node_set_all(cluster->node_count))
        return reader_refuse(reader, node,
                             "no node is left to serve clients: remove one from 'without_clients'");
    if (!result && cluster->non_voters && cluster->membership.is_described)
        return reader_refuse(reader, node,
                             "with 'membership', the cluster decides which nodes vote: remove it, "
                             "or the non-voting nodes");
    return result;
}

static int read_disk_model(const struct reader *reader, const struct document_node *node)
{
    int64_t version = 0;
    int result = reader_integer(reader, node, "disk_model", 1, 2, &version);
    reader->experiment->cluster.disk.is_first_model = version == 1;
    return result;
}

/* Reads the optional keys that have their own reader functions. */
static int read_optional(const struct reader *reader, const struct document_node *cluster)
{
    static const struct {
        const char *key;
        int (*read)(const struct reader *reader, const struct document_node *node);
    } parts[] = {{"environment", read_environment},
                 {"ready", read_ready},
                 {"simulate_startup", read_simulate_startup},
                 {"system", read_system},
                 {"first", read_first},
                 {"start", read_start},
                 {"user", read_user},
                 {"minority_exit", read_minority_exit},
                 {"restart", experiment_read_restart},
                 {"silent_power_off", read_silent_power_off},
                 {"disk_model", read_disk_model},
                 {"private", read_private},
                 {"subnet", read_subnet},
                 {"dns", read_dns},
                 {"disk", experiment_read_disk_options},
                 {"privileged", read_privileged},
                 {"membership", experiment_read_membership},
                 {"without_clients", read_without_clients}};
    int result = 0;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && !result; i++) {
        const struct document_node *part = document_get(cluster, parts[i].key);
        result = part ? parts[i].read(reader, part) : 0;
    }
    return result;
}

/* An ordered start must detect when a node is ready, by a request or by its open ports. */
static int check_start(const struct reader *reader, const struct document_node *cluster)
{
    const struct experiment_cluster *here = &reader->experiment->cluster;
    const struct document_node *start = document_get(cluster, "start");
    bool detectable = here->port_count > 0 ||
                      (here->has_system && !system_type_of(here->system)->answers_by_program) ||
                      here->client.answers[EXPERIMENT_REQUEST_READY];
    return !here->one_by_one || detectable
               ? 0
               : reader_refuse(reader, start,
                               "sever can't detect when a node has started: add 'ports', so that "
                               "it can wait for them to open");
}

static const char *const cluster_keys[] = {"nodes",
                                           "command",
                                           "ports",
                                           "peers",
                                           "environment",
                                           "leader",
                                           "ready",
                                           "system",
                                           "files",
                                           "init",
                                           "also",
                                           "overrides",
                                           "first",
                                           "user",
                                           "network",
                                           "minority_exit",
                                           "private",
                                           "privileged",
                                           "subnet",
                                           "start",
                                           "once",
                                           "client",
                                           "adopt",
                                           "dns",
                                           "simulate_startup",
                                           "disk",
                                           "membership",
                                           "kubernetes",
                                           "restart",
                                           "without_clients",
                                           "silent_power_off",
                                           "disk_model",
                                           "image"};
enum { KEYS = sizeof(cluster_keys) / sizeof(cluster_keys[0]), REQUIRED = 1 };

int experiment_read_cluster(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    cluster->ready_within_ns = 10 * NS_PER_S;
    cluster->disk.memory_bytes = DISK_MEMORY_DEFAULT;
    const char *text;
    int result = reader_check_map(reader, node, "the cluster", cluster_keys, KEYS, 0);
    if (!result && experiment_names_image(node))
        result = experiment_parse_network("lab", &cluster->network, reader->error);
    if (!result)
        result = read_network(reader, document_get(node, "network"));
    bool adopts = !result && (reader_adopts(reader) || document_get(node, "adopt") ||
                              document_get(node, "kubernetes"));
    if (!result && !adopts)
        result = reader_check_map(reader, node, "the cluster", cluster_keys, KEYS, REQUIRED);
    if (!result)
        result = adopts ? experiment_read_adopt(reader, node)
                        : read_nodes(reader, document_get(node, "nodes"));
    if (!result)
        result = read_ports(reader, node);
    const struct document_node *part = result ? NULL : document_get(node, "peers");
    if (part) {
        result = reader_line(reader, part, "peers", READER_ARGUMENT_MAX, &text);
        if (!result) {
            cluster->peer_template = memory_copy_text(text);
            result = experiment_check_template(reader, part, text, false);
        }
    }
    part = result ? NULL : document_get(node, "leader");
    if (part) {
        result = reader_line(reader, part, "leader", LEADER_LINE_MAX, &text);
        if (!result)
            cluster->leader_line = memory_copy_text(text);
    }
    if (!result && !adopts)
        result = experiment_read_launches(reader, node);
    if (!result)
        result = read_optional(reader, node);
    if (!result)
        result = experiment_read_client(reader, node);
    const char *usual = system_type_of(cluster->system)->leader_line;
    if (adopts && usual && !cluster->leader_line)
        cluster->leader_line = memory_copy_text(usual);
    return result ? result : check_start(reader, node);
}

/* A node whose leader line is not a role gets the role "leader" from the observer. */
bool experiment_is_leader_role(const struct experiment_cluster *cluster, const char *role)
{
    const char *line = cluster->leader_line;
    return strcmp(role, line && strncmp(line, "role:", 5) == 0 ? line + 5 : "leader") == 0;
}
