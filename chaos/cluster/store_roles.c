#include "chaos/cluster/store_roles.h"

#include "chaos/cluster/internal.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/experiment.h"

void cluster_set_store_roles(struct real_cluster *cluster, const struct store_roles *roles)
{
    cluster->store_roles = *roles;
}

bool cluster_asks_role(const struct real_cluster *cluster, size_t node)
{
    const struct store_roles *roles = &cluster->store_roles;
    return roles->driver ? node_set_has(roles->nodes, node) : cluster_is_queried(cluster, node);
}

const struct driver *cluster_role_driver(const struct real_cluster *cluster)
{
    return cluster->store_roles.driver ?: driver_of(cluster->experiment->cluster.system);
}

const struct address *cluster_role_address(const struct real_cluster *cluster, size_t node)
{
    const struct store_roles *roles = &cluster->store_roles;
    return roles->driver ? &roles->targets[node] : cluster_private_address(cluster, node);
}

struct programs *cluster_role_programs(const struct real_cluster *cluster)
{
    return cluster->store_roles.driver ? NULL : cluster->programs;
}
