/* This file reads the cluster section, except for what runs on the nodes (launch.c), their
 * settings (settings.c) and their start order (order.c). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/allow.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/secrets.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

enum { LEADER_LINE_MAX = 256, PATH_LENGTH_MAX = 1024 };

[[nodiscard]]
static int refuse_node_settings(const struct reader *reader, const struct document_node *node)
{
    return reader_refuse(reader, node,
                         "'nodes' takes a number or a list of names: put a node's settings in "
                         "'overrides', as in overrides: {n1: {command: mydb}}");
}

[[nodiscard]]
static int read_node_names(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    int result = reader_check_list(reader, node, "nodes", 1, EXPERIMENT_NODES_MAX);
    if (result)
        return result;
    cluster->nodes = memory_allocate_zeroed(node->count, sizeof(cluster->nodes[0]));
    for (size_t i = 0; i < node->count && !result; i++) {
        const char *name;
        if (node->items[i]->kind == DOCUMENT_MAP)
            return refuse_node_settings(reader, node->items[i]);
        result =
            reader_line(reader, node->items[i], "the node's name", RULESET_NAME_MAX - 1, &name);
        if (!result)
            result = reader_check_node_name(reader, node->items[i], name);
        if (!result)
            snprintf(cluster->nodes[cluster->node_count++], RULESET_NAME_MAX, "%s", name);
    }
    return result;
}

[[nodiscard]]
static int read_nodes(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    if (node->kind == DOCUMENT_LIST)
        return read_node_names(reader, node);
    if (node->kind == DOCUMENT_MAP && cluster_type_of(cluster->network)->runs_in_project) {
        struct document_node *keys[DOCUMENT_MAP_MAX], names = *node;
        names.kind = DOCUMENT_LIST;
        names.items = keys;
        for (names.count = 0; names.count < node->count / 2 && names.count < DOCUMENT_MAP_MAX;
             names.count++)
            keys[names.count] = node->items[2 * names.count];
        return read_node_names(reader, &names);
    }
    if (node->kind == DOCUMENT_MAP)
        return refuse_node_settings(reader, node);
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

[[nodiscard]]
static int read_ready(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"within"};
    int result = reader_check_map(reader, node, "ready", keys, 1, 1);
    reader->experiment->cluster.states_ready_limit = true;
    return result ? result
                  : reader_duration(reader, document_get(node, "within"), "within", NS_PER_MS,
                                    3600 * NS_PER_S, &reader->experiment->cluster.ready_within_ns);
}

[[nodiscard]]
static int read_simulate_startup(const struct reader *reader, const struct document_node *node)
{
    return reader_flag(reader, node, "simulate_startup",
                       &reader->experiment->cluster.simulates_startup);
}

[[nodiscard]]
static int read_rehearse(const struct reader *reader, const struct document_node *node)
{
    return reader_flag(reader, node, "rehearse", &reader->experiment->cluster.rehearses);
}

[[nodiscard]]
static int read_synced_start(const struct reader *reader, const struct document_node *node)
{
    bool is_synced = false;
    int result = reader_flag(reader, node, "synced_start", &is_synced);
    reader->experiment->cluster.disk_start = is_synced ? DISK_START_SYNCED : DISK_START_UNSYNCED;
    return result;
}

/* The period is coprime with that of the thread stalls, so every combination occurs. */
bool experiment_has_synced_start(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    return cluster->has_disks &&
           (cluster->disk_start == DISK_START_SYNCED ||
            (cluster->disk_start == DISK_START_DRAWN && experiment->seed % 5 != 3));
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
    return error_set(error, -EINVAL,
                     "unknown network '%.60s': write routes, lab, localhost or adopt", text);
}

[[nodiscard]]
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

[[nodiscard]]
static int read_restart(const struct reader *reader, const struct document_node *node)
{
    return experiment_read_restart(reader, node, &reader->experiment->cluster.restart);
}

[[nodiscard]]
static int read_user(const struct reader *reader, const struct document_node *node)
{
    const char *name;
    int result = reader_line(reader, node, "user", RULESET_NAME_MAX - 1, &name);
    if (!result)
        snprintf(reader->experiment->cluster.user, RULESET_NAME_MAX, "%s", name);
    return result;
}

[[nodiscard]]
static int read_subnet(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const char *text;
    int result = reader_line(reader, node, "subnet", sizeof(cluster->subnet) - 1, &text);
    if (!result)
        snprintf(cluster->subnet, sizeof(cluster->subnet), "%s", text);
    return result;
}

[[nodiscard]]
static int read_dns(const struct reader *reader, const struct document_node *node)
{
    return reader_node_name(reader, node, "dns", reader->experiment->cluster.dns);
}

[[nodiscard]]
static int read_minority_exit(const struct reader *reader, const struct document_node *node)
{
    return experiment_read_statuses(reader, node, "minority_exit",
                                    reader->experiment->cluster.minority_exits);
}

[[nodiscard]]
static int read_dependencies(const struct reader *reader, const struct document_node *node)
{
    node_set *nodes = &reader->experiment->cluster.dependencies;
    if (node->kind != DOCUMENT_LIST)
        return reader_add_node(reader, node, "may_exit_without", nodes);
    int result = reader_check_list(reader, node, "may_exit_without", 1, EXPERIMENT_NODES_MAX);
    for (size_t i = 0; i < node->count && !result; i++)
        result = reader_add_node(reader, node->items[i], "may_exit_without", nodes);
    return result;
}

[[nodiscard]]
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

[[nodiscard]]
static int read_privileged(const struct reader *reader, const struct document_node *node)
{
    bool yes = node->kind == DOCUMENT_SCALAR && strcmp(node->text, "true") == 0;
    if (!yes && (node->kind != DOCUMENT_SCALAR || strcmp(node->text, "false") != 0))
        return reader_refuse(reader, node, "privileged must be true or false");
    reader->experiment->cluster.privileged = yes;
    return 0;
}

[[nodiscard]]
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

[[nodiscard]]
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

[[nodiscard]]
static int read_non_voting(const struct reader *reader, const struct document_node *list)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    node_set nodes = 0;
    int result = reader_check_list(reader, list, "non_voting", 1, EXPERIMENT_NODES_MAX);
    for (size_t i = 0; !result && i < list->count; i++)
        result = reader_add_node(reader, list->items[i], "non_voting", &nodes);
    if (result)
        return result;
    node_set witnesses = nodes & cluster->clientless & ~cluster->non_voters;
    if (witnesses)
        return reader_refuse(reader, list,
                             "%s is voting in 'without_clients': change that, or remove it here",
                             cluster->nodes[node_set_first(witnesses)]);
    if (cluster->membership.is_described)
        return reader_refuse(reader, list,
                             "with 'membership', the cluster decides which nodes vote: remove it, "
                             "or 'non_voting'");
    cluster->non_voters |= nodes;
    if (cluster->non_voters == node_set_all(cluster->node_count))
        return reader_refuse(reader, list, "no node is left to vote: remove one from 'non_voting'");
    return 0;
}

/* Reads the optional keys that have their own reader functions. */
static int read_optional(const struct reader *reader, const struct document_node *cluster)
{
    static const struct {
        const char *key;
        int (*read)(const struct reader *reader, const struct document_node *node);
    } parts[] = {{"ready", read_ready},
                 {"simulate_startup", read_simulate_startup},
                 {"system", experiment_read_system},
                 {"user", read_user},
                 {"minority_exit", read_minority_exit},
                 {"may_exit_without", read_dependencies},
                 {"restart", read_restart},
                 {"synced_start", read_synced_start},
                 {"rehearse", read_rehearse},
                 {"private", read_private},
                 {"allow", experiment_read_allow},
                 {"subnet", read_subnet},
                 {"dns", read_dns},
                 {"disk", experiment_read_disk_options},
                 {"privileged", read_privileged},
                 {"membership", experiment_read_membership},
                 {"without_clients", read_without_clients},
                 {"system", experiment_read_system_nodes},
                 {"non_voting", read_non_voting}};
    int result = 0;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && !result; i++) {
        const struct document_node *part = document_get(cluster, parts[i].key);
        result = part ? parts[i].read(reader, part) : 0;
    }
    return result;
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
                                           "may_exit_without",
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
                                           "compose",
                                           "restart",
                                           "without_clients",
                                           "non_voting",
                                           "health",
                                           "jobs",
                                           "synced_start",
                                           "rehearse",
                                           "image",
                                           "launcher",
                                           "procfile",
                                           "data",
                                           "fresh",
                                           "terminal",
                                           "secrets",
                                           "allow",
                                           "restarts"};
enum { KEYS = sizeof(cluster_keys) / sizeof(cluster_keys[0]), REQUIRED = 1 };

int experiment_read_cluster(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    cluster->ready_within_ns = 10 * NS_PER_S;
    cluster->disk.memory_bytes = DISK_MEMORY_DEFAULT;
    const char *text;
    int result = reader_check_map(reader, node, "the cluster", cluster_keys, KEYS, 0);
    if (!result)
        result = experiment_read_secrets(reader, node);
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
    if (!result && !adopts)
        result = experiment_read_jobs(reader, node) ?: experiment_read_localhost(reader, node);
    if (!result)
        result = experiment_read_ports(reader, node);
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
        result = read_optional(reader, node) ?: experiment_read_settings(reader, node);
    if (!result)
        result = experiment_read_client(reader, node);
    const char *usual = system_type_of(cluster->system)->leader_line;
    if (adopts && usual && !cluster->leader_line)
        cluster->leader_line = memory_copy_text(usual);
    return result || adopts ? result : experiment_read_order(reader, node);
}

/* A node whose leader line is not a role gets the role "leader" from the observer. */
bool experiment_is_leader_role(const struct experiment_cluster *cluster, const char *role)
{
    const char *line = cluster->leader_line;
    return strcmp(role, line && strncmp(line, "role:", 5) == 0 ? line + 5 : "leader") == 0;
}
