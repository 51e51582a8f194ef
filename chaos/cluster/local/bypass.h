/* Checks that the nodes of a run with routes do not bypass severd. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_BYPASS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_BYPASS_H

#include "chaos/cluster/cluster.h"
#include "chaos/cluster/local/subnet.h"

/* This implements cluster_check_bypass. */
[[nodiscard]]
int bypass_check(const struct real_cluster *cluster, const struct subnet *subnet,
                 struct error *error);

#endif
