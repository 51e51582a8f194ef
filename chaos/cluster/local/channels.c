/* Lists the ways between the nodes that avoid severd, for chaos/cluster/bypasses.c.
 *
 * A file is a channel if its writer and its reader both keep it open or reopen it. It is also one
 * if it has carried a single message, but that rule has more exceptions (find_message). */
#include <string.h>

#include "chaos/cluster/bypasses.h"
#include "chaos/cluster/local/file_uses.h"
#include "chaos/cluster/local/localhost_internal.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/times.h"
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

/* Only a regular file tells reliably when it has last carried data. */
static uint64_t find_change_ns(const struct file_use *use)
{
    uint64_t now_ns = monotonic_now_ns();
    int64_t age_ns = use->is_socket || use->is_fifo ? 0 : wall_now_ns() - use->modified_ns;
    return now_ns - min_uint64(age_ns > 0 ? (uint64_t)age_ns : 0, now_ns);
}

/* Returns until when the node has kept using the file in this way, or 0. */
static uint64_t find_lasting(const struct file_use *uses, size_t count, size_t node, bool writes)
{
    uint64_t latest_ns = 0;
    for (size_t i = 0; i < count; i++)
        if (uses[i].node == node && (writes ? uses[i].writes : uses[i].reads))
            latest_ns = max_uint64(latest_ns, uses[i].lasting_ns);
    return latest_ns;
}

/* While a node loads its data, it may fill caches and read the files of others. */
static bool was_starting(const struct real_cluster *cluster, size_t node, uint64_t at_ns)
{
    uint64_t start_ns = cluster->nodes[node].local->late_start_ns;
    return cluster->plays_startup || (start_ns && at_ns < start_ns + TIMES_SILENCE_NS);
}

/* Returns when the writer wrote something that the reader then read, or 0. A reader that has
 * overwritten the file or appends to it has a scratch file or a log. */
static uint64_t find_message(const struct real_cluster *cluster, const struct file_use *uses,
                             size_t count, size_t writer, size_t reader)
{
    uint64_t read_ns = 0, written_ns = 0;
    for (const struct file_use *use = uses; use < uses + count; use++)
        if (use->node == reader && use->reads)
            read_ns = max_uint64(read_ns, use->last_ns);
    for (const struct file_use *use = uses; use < uses + count; use++) {
        if (!use->writes || use->first_ns > read_ns + ACCESS_LOG_RESOLUTION_NS)
            continue;
        if (use->node == reader && !use->reads)
            return 0;
        if (use->node == writer)
            written_ns = max_uint64(written_ns, min_uint64(use->last_ns, read_ns));
    }
    written_ns = min_uint64(written_ns, find_change_ns(uses));
    bool is_cache = strstr(uses->path, "/.cache/") || was_starting(cluster, writer, written_ns) ||
                    was_starting(cluster, reader, read_ns);
    return is_cache ? 0 : written_ns;
}

/* A stack does not say which services vote, but the members of one cluster have the same image. */
static bool may_be_peers(const struct experiment_cluster *section, size_t first, size_t second)
{
    const struct experiment_image *a = experiment_image_of(section, first),
                                  *b = experiment_image_of(section, second);
    return !section->is_stack || !a || !b || strcmp(a->digest, b->digest) == 0;
}

static void add_channel(const struct real_cluster *cluster, const struct file_use *use,
                        size_t writer, size_t reader, uint64_t used_ns,
                        struct bypass_channels *channels)
{
    struct bypass_channel channel = {.from = node_set_of(writer),
                                     .to = node_set_of(reader),
                                     .server = use->is_socket ? node_set_of(writer) : 0,
                                     .used_ns = used_ns,
                                     .is_file = !use->is_socket,
                                     .advice = use->is_socket || use->is_fifo
                                                   ? "Let them use TCP"
                                                   : "Give each node its own files"};
    nemesis_append_names(&cluster->experiment->cluster, channel.from | channel.to,
                         &channel.description);
    text_append(&channel.description, " share the %s ",
                use->is_socket ? "Unix socket"
                : use->is_fifo ? "FIFO"
                               : "file");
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
        /* A file is a channel only for as long as it changes. */
        uint64_t written_ns =
            min_uint64(find_lasting(uses, count, writer, true), find_change_ns(uses));
        for (node_set left = readers & ~node_set_of(writer); left; left &= left - 1) {
            size_t reader = node_set_first(left);
            uint64_t used_ns = min_uint64(written_ns, find_lasting(uses, count, reader, false));
            if (!uses->is_socket)
                used_ns = max_uint64(used_ns, find_message(cluster, uses, count, writer, reader));
            if (uses->is_socket || may_be_peers(&cluster->experiment->cluster, writer, reader))
                add_channel(cluster, named, writer, reader, used_ns, channels);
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
        file_uses_list_all(cluster, is_localhost ? localhost_find_process_owners(cluster)
                                                 : node_set_all(cluster->node_count));
    for (size_t i = 0; i < uses.count; i += file_uses_count_same(&uses, i))
        add_channels(cluster, &uses.items[i], file_uses_count_same(&uses, i), channels);
    file_uses_free(&uses);
}
