/* Checks that the nodes of a run with routes do not bypass severd. */
#ifndef SEVER_CHAOS_CLUSTER_BYPASS_H
#define SEVER_CHAOS_CLUSTER_BYPASS_H

#include "chaos/cluster/cluster.h"

/* This implements cluster_check_bypass. */
int bypass_check(struct real_cluster *cluster, struct error *error);

#endif
