/* Tells severd the state of a node's process, which severctl and the web UI show. */
#ifndef SEVER_CHAOS_CLUSTER_PROCESS_REPORT_H
#define SEVER_CHAOS_CLUSTER_PROCESS_REPORT_H

#include "chaos/cluster/cluster.h"

/* The node must not be an adopted one. `failure` says why its restart failed, or is empty. */
[[nodiscard]]
int cluster_report_process(struct real_cluster *cluster, size_t node, bool leads,
                           const char *failure, struct error *error);

#endif
