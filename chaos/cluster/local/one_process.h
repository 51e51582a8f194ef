/* Signals one process of a node, which keeps running. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_ONE_PROCESS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_ONE_PROCESS_H

#include "chaos/cluster/cluster.h"

/* Implements `signal_process` of struct cluster_operations. */
[[nodiscard]]
int cluster_signal_process(struct real_cluster *cluster, size_t node, enum experiment_action action,
                           const char *name, struct text *evidence, struct error *error);

#endif
