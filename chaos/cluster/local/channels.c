/* Lists the ways between the nodes that avoid severd, for chaos/cluster/bypasses.c. */
#include <string.h>

#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/local/file_uses.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "proxy/base/array.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

/* Only its name tells such a file from a small database. */
static bool is_lock_or_pid_file(const char *path)
{
    const char *name = basename(path), *dot = strrchr(name, '.'), *end = dot ? dot + 1 : name;
    return !strcasecmp(end, "lock") || !strcasecmp(end, "lck") || !strcasecmp(end, "pid");
}

/* Returns when the node has last used the file in this way, or 0. */
static uint64_t find_latest(const struct file_use *uses, size_t count, size_t node, bool writes)
{
    uint64_t latest_ns = 0;
    for (size_t i = 0; i < count; i++)
        if (uses[i].node == node && (writes ? uses[i].writes : uses[i].reads))
            latest_ns = max_uint64(latest_ns, uses[i].used_ns);
    return latest_ns;
}

/* A file is a channel only for as long as it changes. */
static void add_channel(const struct real_cluster *cluster, const struct file_use *use,
                        size_t writer, size_t reader, uint64_t used_ns,
                        struct bypass_channels *channels)
{
    uint64_t now_ns = monotonic_now_ns();
    int64_t age_ns = use->is_socket ? 0 : wall_now_ns() - use->modified_ns;
    struct bypass_channel channel = {
        .from = node_set_of(writer),
        .to = node_set_of(reader),
        .server = use->is_socket ? node_set_of(writer) : 0,
        .used_ns =
            min_uint64(used_ns, now_ns - min_uint64(age_ns > 0 ? (uint64_t)age_ns : 0, now_ns)),
        .is_file = !use->is_socket,
        .advice = use->is_socket ? "Let them use TCP" : "Give each node its own files"};
    nemesis_append_names(&cluster->experiment->cluster, channel.from | channel.to,
                         &channel.description);
    text_append(&channel.description, " share the %s ", channel.is_file ? "file" : "Unix socket");
    plain_append(&channel.description, use->path, strlen(use->path), PLAIN_LINE);
    ARRAY_APPEND(channels->items, channels->count, channel);
}

/* `uses` lists all uses of one file. Two servers of one socket do not talk to each other. */
static void add_channels(const struct real_cluster *cluster, const struct file_use *uses,
                         size_t count, struct bypass_channels *channels)
{
    const struct file_use *named = uses;
    node_set writers = 0, readers = 0;
    if (!uses->is_socket &&
        (file_uses_is_of_runtime(uses->path) || is_lock_or_pid_file(uses->path)))
        return;
    for (size_t i = 0; i < count; i++) {
        writers |= uses[i].writes ? node_set_of(uses[i].node) : 0;
        readers |= uses[i].reads ? node_set_of(uses[i].node) : 0;
    }
    for (size_t i = 1; i < count && named->path[0] != '/'; i++)
        named = &uses[i]; /* A server may have given its socket a relative name. */
    readers &= uses->is_socket ? ~writers : readers;
    for (; writers; writers &= writers - 1) {
        size_t writer = node_set_first(writers);
        uint64_t written_ns = find_latest(uses, count, writer, true);
        for (node_set left = readers & ~node_set_of(writer); left; left &= left - 1) {
            uint64_t read_ns = find_latest(uses, count, node_set_first(left), false);
            add_channel(cluster, named, writer, node_set_first(left),
                        min_uint64(written_ns, read_ns), channels);
        }
    }
}

/* A lookup on a disk that holds an operation for an aimed fault may never return. */
static bool may_search_files(const struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster_disk_of(&cluster->nodes[i])->is_aimed)
            return false;
    return true;
}

void cluster_watch_channels(struct real_cluster *cluster, bool is_watched)
{
    if (cluster->experiment->cluster.localhost)
        census_watch_accesses(localhost_of(cluster)->census, is_watched);
}

void cluster_list_channels(struct real_cluster *cluster, bool is_thorough,
                           struct bypass_channels *channels)
{
    bool is_localhost = cluster->experiment->cluster.localhost;
    if (is_localhost)
        localhost_find_unbound(cluster, channels);
    if (is_localhost && is_thorough)
        localhost_find_unix_sockets(cluster, channels);
    if (!is_thorough || !may_search_files(cluster))
        return;
    struct file_uses uses =
        file_uses_list(cluster, is_localhost ? localhost_find_process_owners(cluster)
                                             : node_set_all(cluster->node_count));
    for (size_t i = 0; i < uses.count; i += file_uses_count_same(&uses, i))
        add_channels(cluster, &uses.items[i], file_uses_count_same(&uses, i), channels);
    file_uses_free(&uses);
}
