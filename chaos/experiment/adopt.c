/* This file reads `adopt`, which names a cluster that someone else has started:
 *
 *   adopt: shop                    # a compose project or service, a container, a PID, a namespace
 *   adopt: [n1=shop/db, n2=4711]   # or a list; severd names the nodes where NODE= is left out
 *
 * The key implies `network: adopt`, which may also be written. */
#include <string.h>

#include "chaos/experiment/reader.h"

enum { TARGET_MAX = 1024 };

static bool is_key_of_adopted(const char *key)
{
    static const char *const keys[] = {"adopt",  "network", "system",        "ports", "peers",
                                       "leader", "ready",   "minority_exit", "client"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        if (strcmp(key, keys[i]) == 0)
            return true;
    return false;
}

static int check_keys(const struct reader *reader, const struct document_node *cluster)
{
    const struct document_node *network = document_get(cluster, "network");
    if (!document_get(cluster, "adopt"))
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

static int read_targets(const struct reader *reader, const struct document_node *node)
{
    struct experiment_words *targets = &reader->experiment->cluster.targets;
    bool one = node->kind == DOCUMENT_SCALAR;
    size_t count = one ? 1 : node->count;
    int result = one ? 0 : reader_check_list(reader, node, "adopt", 1, EXPERIMENT_NODES_MAX);
    if (!result)
        targets->items = memory_allocate_zeroed(count, sizeof(targets->items[0]));
    for (size_t i = 0; i < count && !result; i++) {
        const char *text;
        result =
            reader_line(reader, one ? node : node->items[i], "what to adopt", TARGET_MAX, &text);
        if (!result)
            targets->items[targets->count++] = memory_copy_text(text);
    }
    return result;
}

static int take_nodes(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct experiment_adoption *adoption = reader->adoption;
    cluster->nodes = memory_allocate_zeroed(adoption->node_count, sizeof(cluster->nodes[0]));
    memcpy(cluster->prefix, adoption->prefix, sizeof(cluster->prefix));
    for (size_t i = 0; i < adoption->node_count; i++) {
        const char *name = adoption->nodes[i];
        if (reader_is_reserved(name))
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

int reader_read_adopt(const struct reader *reader, const struct document_node *cluster)
{
    const struct document_node *node = document_get(cluster, "adopt");
    int result = check_keys(reader, cluster);
    reader->experiment->cluster.network = EXPERIMENT_ADOPT;
    if (!result)
        result = read_targets(reader, node);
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

/* To find out later would be too late: the look whether a queue is empty takes its messages out. */
int reader_check_own_keys(const struct reader *reader, const struct document_node *cluster)
{
    const struct experiment *experiment = reader->experiment;
    const struct document_node *client = document_get(cluster, "client");
    bool stores = experiment->workload.kind != EXPERIMENT_ECHO &&
                  experiment->workload.kind != EXPERIMENT_UNIQUE_IDS;
    if (!reader_adopts(reader) || !client || !stores || names_prefix(client))
        return 0;
    return reader_refuse(
        reader, client,
        "an adopted cluster may already contain data: the client must begin the names of its keys, "
        "tables or queues with {prefix}, which is unique to each run");
}
