/* Keeps the log of the files and Unix sockets that the nodes use during network faults.
 *
 * The search for bypasses misses these uses:
 *
 * - A Unix socket that is removed within a second, and a message that is only a file's name.
 * - A pipe without a name that two nodes have inherited.
 * - Brief uses through io_uring or openat2.
 * - A static or Go program's datagrams on an unconnected Unix socket, if it uses sendmsg or the
 *   name has 13 or 25 characters. The filter cannot tell those from UDP.
 * - Where the tracer cannot attach, the brief uses of dynamic programs outside localhost. On arm64,
 *   it instead misses those of a static PIE, and a static program's open without O_CLOEXEC. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_NODE_ACCESSES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_NODE_ACCESSES_H

#include "chaos/cluster/cluster.h"
#include "chaos/process/access_log.h"

/* Returns whether the node's servers need a table of their own. Call it once the volumes of all
 * images have their places. */
bool node_accesses_are_reported(const struct real_cluster *cluster, size_t node);
[[nodiscard]]
int node_accesses_prepare(struct real_cluster *cluster, struct error *error);
/* Starts to record accesses, or stops and forgets them. */
void node_accesses_watch(struct real_cluster *cluster, bool is_watched);
/* Call this often, because a table has little room. */
void node_accesses_update(const struct real_cluster *cluster);
/* The caller frees the result with access_log_watch. */
struct access_log node_accesses_copy(const struct real_cluster *cluster);

#endif
