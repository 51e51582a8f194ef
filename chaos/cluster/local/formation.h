/* Runs the check `formed` of a system file. It runs in the network of the first node that has
 * clients. On localhost it may instead be the cluster's `once`, which has run at the start. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_FORMATION_H
#define SEVER_CHAOS_CLUSTER_LOCAL_FORMATION_H

#include "chaos/cluster/cluster.h"
#include "chaos/process/process.h"
#include "proxy/base/monotonic.h"

#define FORMATION_NS (30 * NS_PER_S) /* the longest wait */

/* Any other `once` may change the cluster, and must not run again. */
bool formation_is_once(const struct experiment *experiment);
/* Sets *is_formed if the previous attempt has succeeded, and starts another if it has failed. It
 * never waits. `attempt` starts zeroed, and the caller passes it to process_kill at the end. */
[[nodiscard]]
int formation_poll(struct real_cluster *cluster, struct process *attempt, bool *is_formed,
                   struct error *error);
/* Waits for a cluster that has just started. A check that fails or cannot run adds a warning. */
[[nodiscard]]
int formation_await(struct real_cluster *cluster, bool *is_formed, struct text *warnings,
                    struct error *error);

#endif
