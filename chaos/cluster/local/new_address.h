/* Gives a lab node a new address.
 *
 * Theory of operation. The node keeps its namespaces and its port on severd's switch, so its faults
 * stay active. severd changes the device, the hosts file and the forwarded ports. This file updates
 * what sever has derived from the address. The commands of the other nodes stay as they are, so a
 * peer finds the node again only by its name. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_NEW_ADDRESS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_NEW_ADDRESS_H

#include "chaos/cluster/cluster.h"

struct cluster_node;

/* This implements `refuse_step` of struct cluster_backend. */
const char *new_address_refuse(const struct real_cluster *cluster,
                               const struct experiment_step *step, size_t node);
/* Moves a node that is down, and describes that in its evidence. */
[[nodiscard]]
int new_address_assign(struct real_cluster *cluster, size_t node, struct error *error);
/* Frees what the moves of a node have left. */
void new_address_free(struct cluster_node *node);

#endif
