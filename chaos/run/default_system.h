/* An experiment with a workload or a nemesis, but without a `system`, is one for raftkv. */
#ifndef SEVER_CHAOS_RUN_DEFAULT_SYSTEM_H
#define SEVER_CHAOS_RUN_DEFAULT_SYSTEM_H

#include "chaos/cluster/cluster.h"

/* Fails if such an experiment runs another program. Call it after each wait for the start, with
 * whether the cluster is ready, and the time since the nodes were started. */
[[nodiscard]]
int default_system_check(const struct experiment *experiment, struct real_cluster *cluster,
                         bool is_ready, uint64_t waited_ns, struct error *error);

#endif
