/* Whether the nodes of a run with routes reach each other around severd. */
#ifndef SEVER_CHAOS_CLUSTER_BYPASS_H
#define SEVER_CHAOS_CLUSTER_BYPASS_H

#include "chaos/cluster/cluster.h"

/* As cluster_check_bypass. */
int bypass_check(struct real_cluster *lab, struct error *error);

#endif
