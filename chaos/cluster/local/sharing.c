/* Nodes have their own networks but share the host's file system. Two nodes that use the same Unix
 * socket or data file can communicate whatever is partitioned, or can overwrite each other's state.
 * This file warns of such paths, and finds the data that a node keeps outside its directory. */
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/local/data_places.h"
#include "chaos/cluster/local/file_uses.h"
#include "chaos/cluster/local/internal.h"
#include "proxy/base/array.h"

enum { WARNINGS_MAX = 5 };

/* `uses` lists all uses of one file, sorted by node. Returns whether the file is shared. */
static bool warn_if_shared(struct real_cluster *cluster, const struct file_use *uses, size_t count,
                           struct text *warnings)
{
    bool written = false;
    for (size_t i = 0; i < count; i++)
        written |= uses[i].writes;
    if (!written || uses[0].node == uses[count - 1].node)
        return false;
    for (size_t i = 0; i < cluster->local->shared_count; i++)
        if (strcmp(cluster->local->shared_paths[i], uses->path) == 0)
            return true;
    ARRAY_APPEND(cluster->local->shared_paths, cluster->local->shared_count,
                 memory_copy_text(uses->path));
    for (size_t i = 0; i < count; i++)
        if (i == 0 || uses[i].node != uses[i - 1].node)
            text_append(warnings, "%s%s", i ? ", " : "", cluster_node_name(cluster, uses[i].node));
    text_append(warnings,
                " share the %s %s through the host's file system, which no partition affects: "
                "move it to {dir}, or list its directory under private:%s\n",
                uses->is_socket ? "Unix socket" : "file", uses->path,
                cluster->type->creates_namespaces ? "" : " (this needs network: lab)");
    return true;
}

void cluster_warn_of_shared_files(struct real_cluster *cluster, struct text *warnings)
{
    if (cluster->backend->warn_of_bypasses) {
        cluster->backend->warn_of_bypasses(cluster, warnings);
        return;
    }
    struct file_uses uses = file_uses_list(
        cluster, cluster->type->adopts_nodes ? 0 : node_set_all(cluster->node_count));
    size_t shared = 0;
    for (size_t i = 0; i < uses.count && shared < WARNINGS_MAX; i += file_uses_count_same(&uses, i))
        shared += warn_if_shared(cluster, &uses.items[i], file_uses_count_same(&uses, i), warnings);
    file_uses_free(&uses);
}

void cluster_find_outside_file(const struct real_cluster *cluster, size_t node,
                               const char *directory, int64_t since_ns, struct text *path)
{
    /* An aimed power loss may have stopped the node's disk, where a lookup would never return. */
    struct file_uses uses = file_uses_list_outside(cluster, node, directory);
    for (size_t i = 0; i < uses.count && !path->length; i++) {
        const struct file_use *use = &uses.items[i];
        if (use->writes && use->modified_ns > since_ns && !use->is_socket &&
            strncmp(use->path, "/dev/", 5) != 0 && !file_uses_is_of_runtime(use->path) &&
            !data_places_has_log_level(use->path))
            text_append(path, "%s", use->path);
    }
    file_uses_free(&uses);
}
