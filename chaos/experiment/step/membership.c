/* Reads the cluster's key `membership`, which names the spare nodes and says how to ask the cluster
 * for a change, a transfer of leadership or a snapshot. */
#include "chaos/experiment/reader.h"
#include "chaos/experiment/step/step.h"

static void append_words(struct experiment_words *to, const struct experiment_words *from)
{
    to->items = memory_resize(to->items, to->count + from->count, sizeof(*to->items));
    for (size_t i = 0; i < from->count; i++)
        to->items[to->count++] = memory_copy_text(from->items[i]);
}

/* A wipe would also delete what `files` and `init` have put into the directory. */
static int read_join(const struct reader *reader, const struct document_node *node)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_words join = {0};
    int result = reader_read_command(reader, node, "join", reader_check_argument, &join);
    cluster->membership.can_wipe = true;
    for (size_t i = 0; !result && i < cluster->node_count; i++) {
        struct experiment_launch *launch = &cluster->launches[i];
        append_words(&launch->joining, &launch->command);
        append_words(&launch->joining, &join);
        if (i >= cluster->node_count - cluster->membership.spares)
            append_words(&launch->command, &join);
        cluster->membership.can_wipe &= !launch->files.count && !launch->init.count;
    }
    experiment_free_words(&join);
    return result;
}

int reader_read_membership(const struct reader *reader, const struct document_node *map)
{
    static const char *const keys[] = {"spares", "join", "add", "remove", "transfer", "snapshot"};
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node;
    int64_t spares = 0;
    if (reader_adopts(reader) || cluster->system != EXPERIMENT_RAFTKV || !cluster->leader_line)
        return reader_refuse(reader, map,
                             "'membership' needs nodes that Sever starts, the system raftkv, and "
                             "the key 'leader' in the cluster");
    int result = reader_check_map(reader, map, "membership", keys, 6, 0);
    if (!result && (node = document_get(map, "spares")))
        result = reader_integer(reader, node, "number of spares", 0,
                                (int64_t)cluster->node_count - 1, &spares);
    cluster->membership = (struct experiment_membership){true, .spares = (size_t)spares};
    if (!result && (node = document_get(map, "join")))
        result = read_join(reader, node);
    else if (!result && spares)
        return reader_refuse(reader, map,
                             "spares need the key 'join': the arguments that make a node wait "
                             "until it is added, such as [--join]");
    for (unsigned i = 0; !result && i < EXPERIMENT_ADMIN_REQUESTS; i++) {
        const char *key = step_action_name((enum experiment_action)(EXPERIMENT_ADD + i));
        if ((node = document_get(map, key)))
            result = reader_read_command(reader, node, key, reader_check_argument,
                                         &cluster->membership.requests[i]);
    }
    return result;
}
