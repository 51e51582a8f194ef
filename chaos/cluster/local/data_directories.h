/* Prepares the directories of the key `data` for the disks of a cluster on localhost. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DATA_DIRECTORIES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DATA_DIRECTORIES_H

#include "chaos/cluster/cluster.h"

/* Creates the directories, and replaces the experiment's paths as chaos/experiment/shared_data.h
 * describes. */
[[nodiscard]]
int data_directories_resolve(struct real_cluster *cluster, struct error *error);
/* Tells the node's disk what it covers. */
[[nodiscard]]
int data_directories_assign(struct real_cluster *cluster, size_t node, struct error *error);
/* Lists the launcher's processes that have to lose power with these nodes, and returns their
 * number. The caller frees the array. */
size_t data_directories_list_supervisors(const struct real_cluster *cluster, node_set nodes,
                                         pid_t **pids);

#endif
