/* Lets a cluster without a system report the roles of a store that was recognized while it ran.
 * Only the observer and the search for the leader use that store's driver. Readiness and the
 * effects of steps are still decided by the nodes' ports. */
#ifndef SEVER_CHAOS_CLUSTER_STORE_ROLES_H
#define SEVER_CHAOS_CLUSTER_STORE_ROLES_H

#include "chaos/cluster/cluster.h"

struct store_roles {
    const struct driver *driver; /* This is NULL if the cluster's own system reports the roles. */
    node_set nodes;              /* Only these nodes are asked. */
    struct address targets[EXPERIMENT_NODES_MAX];
};

/* No observer may be running, and no status client may be open. */
void cluster_set_store_roles(struct real_cluster *cluster, const struct store_roles *roles);

/* These return whether, how and where a node is asked for its role. */
bool cluster_asks_role(const struct real_cluster *cluster, size_t node);
const struct driver *cluster_role_driver(const struct real_cluster *cluster);
const struct address *cluster_role_address(const struct real_cluster *cluster, size_t node);
/* Returns the client programs if they report the roles, and otherwise NULL. */
struct programs *cluster_role_programs(const struct real_cluster *cluster);

#endif
