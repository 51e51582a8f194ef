/* This file reads `adopt`, which names a cluster that someone else has started:
 *
 *   adopt: shop                    # a compose project or service, a container, a PID, a namespace
 *   adopt: [n1=shop/db, n2=4711]   # or a list; severd names the nodes where NODE= is left out
 *
 *   kubernetes: statefulset/db     # pods; a map can also have a namespace, an image and more
 *
 * Either key implies `network: adopt`, which may also be written. */
#include <string.h>

#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"

enum { TARGET_MAX = 1024, POD_TARGETS_MAX = 8 };

static bool is_key_of_adopted(const char *key)
{
    static const char *const keys[] = {
        "adopt",           "network", "system",        "ports",  "peers",
        "leader",          "ready",   "minority_exit", "client", "kubernetes",
        "without_clients", "secrets", "non_voting"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(key, keys[i]) == 0)
            return true;
    return false;
}

[[nodiscard]]
static int check_keys(const struct reader *reader, const struct document_node *cluster)
{
    const struct document_node *network = document_get(cluster, "network");
    const struct document_node *adopt = document_get(cluster, "adopt");
    const struct document_node *exits = document_get(cluster, "minority_exit");
    bool has_pods = document_get(cluster, "kubernetes") != NULL;
    if (has_pods && adopt)
        return reader_refuse(reader, adopt, "write either 'adopt' or 'kubernetes', but not both");
    if (has_pods && exits)
        return reader_refuse(reader, exits,
                             "Kubernetes restarts a container that exits, so a node can't stay "
                             "down by itself: remove 'minority_exit'");
    if (!has_pods && !adopt)
        return reader_refuse(reader, network,
                             "the cluster needs the key 'adopt': name the running containers, as "
                             "in adopt: PROJECT or adopt: [CONTAINER, ...]");
    if (network && !reader_adopts(reader))
        return reader_refuse(
            reader, network,
            "adopted nodes keep their own network: write network: adopt, or omit the key");
    for (size_t i = 0; i < cluster->count; i += 2)
        if (!is_key_of_adopted(cluster->items[i]->text))
            return reader_refuse(
                reader, cluster->items[i],
                "'%s' applies only to nodes that sever starts, not to adopted nodes: remove it",
                cluster->items[i]->text);
    return 0;
}

/* Reads one string or a list of them. `what` describes an entry. */
[[nodiscard]]
static int read_strings(const struct reader *reader, const struct document_node *node,
                        const char *key, const char *what, size_t maximum,
                        struct experiment_words *words)
{
    bool one = node->kind == DOCUMENT_SCALAR;
    size_t count = one ? 1 : node->count;
    int result = one ? 0 : reader_check_list(reader, node, key, 1, maximum);
    if (!result)
        words->items = memory_allocate_zeroed(count, sizeof(words->items[0]));
    for (size_t i = 0; i < count && !result; i++) {
        const char *text;
        result = reader_line(reader, one ? node : node->items[i], what, TARGET_MAX, &text);
        if (!result)
            words->items[words->count++] = memory_copy_text(text);
    }
    return result;
}

bool experiment_path_is_beneath(const char *path)
{
    for (const char *at = path; (at = strstr(at, "..")); at++)
        if ((at == path || at[-1] == '/') && (at[2] == '/' || at[2] == '\0'))
            return false;
    return path[0] != '/';
}

[[nodiscard]]
static int read_host_ports(const struct reader *reader, const struct document_node *node,
                           struct ruleset_ports *ports)
{
    int result = reader_check_list(reader, node, "host_ports", 1, RULESET_PORTS_MAX);
    for (size_t i = 0; !result && i < node->count; i++) {
        int64_t port = 0;
        result = reader_integer(reader, node->items[i], "a port", 1, UINT16_MAX, &port);
        ports->list[ports->count++] = (uint16_t)port;
    }
    return result;
}

[[nodiscard]]
static int read_files(const struct reader *reader, const struct document_node *node)
{
    struct experiment_words *files = &reader->experiment->cluster.kubernetes.files;
    int result = read_strings(reader, node, "files", "a path", EXPERIMENT_FILES_MAX, files);
    for (size_t i = 0; i < files->count && !result; i++)
        if (!experiment_path_is_beneath(files->items[i]))
            result = reader_refuse(reader, node,
                                   "'%.60s' is not below the experiment's directory: write a "
                                   "relative path without '..'",
                                   files->items[i]);
    return result;
}

[[nodiscard]]
static int read_kubernetes(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"pods",  "image",    "namespace",  "context", "template",
                                       "files", "services", "host_ports", "groups"};
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_kubernetes *settings = &cluster->kubernetes;
    char **strings[] = {&settings->image, &settings->namespace, &settings->context,
                        &settings->template};
    bool is_map = node->kind == DOCUMENT_MAP;
    int result = is_map ? reader_check_map(reader, node, "kubernetes", keys,
                                           sizeof(keys) / sizeof(keys[0]), 1)
                        : 0;
    if (!result)
        result = read_strings(reader, is_map ? document_get(node, "pods") : node, "pods",
                              "a workload or selector", POD_TARGETS_MAX, &cluster->targets);
    for (size_t i = 0; is_map && i < 4 && !result; i++) {
        const struct document_node *value = document_get(node, keys[1 + i]);
        const char *text;
        if (value && !(result = reader_line(reader, value, keys[1 + i], TARGET_MAX, &text)))
            *strings[i] = memory_copy_text(text);
    }
    if (!result && is_map && document_get(node, "files"))
        result = read_files(reader, document_get(node, "files"));
    if (!result)
        result = reader_flag(reader, document_get(node, "services"), "services",
                             &settings->uses_services);
    if (!result && document_get(node, "host_ports"))
        result = read_host_ports(reader, document_get(node, "host_ports"), &settings->host_ports);
    if (!result && document_get(node, "groups"))
        result = experiment_read_groups(reader, document_get(node, "groups"));
    settings->image = settings->image ?: memory_copy_text("sever:latest");
    cluster->ready_within_ns = 60 * NS_PER_S; /* The kubelet may delay a container's start. */
    return result;
}

[[nodiscard]]
static int take_nodes(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct experiment_adoption *adoption = reader->adoption;
    cluster->nodes = memory_allocate_zeroed(adoption->node_count, sizeof(cluster->nodes[0]));
    if (!cluster->prefix[0])
        memcpy(cluster->prefix, adoption->prefix, sizeof(cluster->prefix));
    cluster->groups = adoption->groups;
    for (size_t i = 0; i < adoption->node_count; i++) {
        const char *name = adoption->nodes[i];
        if (reader_is_reserved(name) && cluster->network != EXPERIMENT_KUBERNETES)
            return reader_refuse(
                reader, node,
                "'%s' is a reserved word: give that node another name, as in adopt: [n1=%s, ...]",
                name, name);
        int result = reader_check_node_name(reader, node, name);
        if (result)
            return result;
        memcpy(cluster->nodes[cluster->node_count++], name, RULESET_NAME_MAX);
    }
    return 0;
}

int experiment_read_adopt(const struct reader *reader, const struct document_node *cluster)
{
    const struct document_node *pods = document_get(cluster, "kubernetes");
    const struct document_node *node = pods ?: document_get(cluster, "adopt");
    int result = check_keys(reader, cluster);
    reader->experiment->cluster.network = pods ? EXPERIMENT_KUBERNETES : EXPERIMENT_ADOPT;
    if (!result)
        result = pods ? read_kubernetes(reader, node)
                      : read_strings(reader, node, "adopt", "what to adopt", EXPERIMENT_NODES_MAX,
                                     &reader->experiment->cluster.targets);
    return !result && reader->adoption ? take_nodes(reader, node) : result;
}

static bool names_prefix(const struct document_node *node)
{
    if (node->kind == DOCUMENT_SCALAR)
        return strstr(node->text, "{prefix}") != NULL;
    for (size_t i = 0; i < node->count; i++)
        if (names_prefix(node->items[i]))
            return true;
    return false;
}

/* This must be checked before the run, because testing whether a queue is empty consumes its
 * messages. */
int experiment_check_own_keys(const struct reader *reader, const struct document_node *cluster)
{
    const struct experiment *experiment = reader->experiment;
    const struct document_node *client = document_get(cluster, "client");
    bool stores = !experiment_workload_has_clients(&experiment->workload) ||
                  workload_type_of(experiment->workload.kind)->data != WORKLOAD_DATA_NONE;
    if (!reader_adopts(reader) || !client || !stores || names_prefix(client))
        return 0;
    return reader_refuse(
        reader, client,
        "an adopted cluster may already contain data: the client must begin the names of its keys, "
        "tables or queues with {prefix}, which is unique to each run");
}
