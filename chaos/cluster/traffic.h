/* Supplies the facts with which chaos/check/liveness/silence.h judges the links between nodes. */
#ifndef SEVER_CHAOS_CLUSTER_TRAFFIC_H
#define SEVER_CHAOS_CLUSTER_TRAFFIC_H

#include "chaos/cluster/cluster.h"

/* Sets totals[a * node count + b] to the number of packets with data that a has sent to b. */
void traffic_read(struct real_cluster *cluster, uint64_t *totals);
/* Sets peers[i] to the nodes that may be able to do the work of node i. */
void traffic_find_peers(struct real_cluster *cluster, node_set *peers);

#endif
