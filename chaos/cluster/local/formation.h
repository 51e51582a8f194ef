/* Repeats the check `formed` of a system file, which the cluster's `once` has run at the start. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_FORMATION_H
#define SEVER_CHAOS_CLUSTER_LOCAL_FORMATION_H

#include "chaos/cluster/cluster.h"
#include "chaos/process/process.h"

/* Any other `once` may change the cluster, and must not run again. */
bool formation_can_be_checked(const struct experiment *experiment);
/* Sets *is_formed if the previous attempt has succeeded, and starts another if it has failed. It
 * never waits. `attempt` starts zeroed, and the caller passes it to process_kill at the end. */
int formation_poll(struct real_cluster *cluster, struct process *attempt, bool *is_formed,
                   struct error *error);

#endif
