/* Stops a node gracefully: it gets SIGTERM, and SIGKILL only if it does not exit in time. This
 * works only for nodes that Sever has started. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_STOP_H
#define SEVER_CHAOS_CLUSTER_LOCAL_STOP_H

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/cluster.h"

/* Sends SIGTERM to a running node, which counts as down from then on. Fails with -ECHILD if the
 * node had just ended by itself. */
[[nodiscard]]
int cluster_begin_stop(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns -EAGAIN until the node has exited or `within_ns` has passed, and then fills *outcome. The
 * outcome is a failure if the node had to be killed, or ended by another signal than SIGTERM. */
[[nodiscard]]
int cluster_confirm_stop(struct real_cluster *cluster, size_t node, uint64_t within_ns,
                         struct cluster_outcome *outcome);

#endif
