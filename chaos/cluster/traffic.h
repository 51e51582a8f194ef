/* Supplies the facts with which chaos/check/liveness/silence.h judges the links between nodes. */
#ifndef SEVER_CHAOS_CLUSTER_TRAFFIC_H
#define SEVER_CHAOS_CLUSTER_TRAFFIC_H

#include "chaos/check/liveness/silence.h"
#include "chaos/cluster/cluster.h"

struct traffic_log {
    bool has_begun;
    uint64_t position, errors;
};

/* Adds a sample to each link that has carried data, and returns its time. */
uint64_t traffic_sample(struct real_cluster *cluster, const struct silence_network *network);
/* Returns how many errors the node has logged since the first call with this zeroed `log`. */
uint64_t traffic_count_errors(const struct real_cluster *cluster, size_t node,
                              struct traffic_log *log);
/* Sets peers[i] to the nodes that may be able to do the work of node i. */
void traffic_find_peers(struct real_cluster *cluster, node_set *peers);

#endif
