/* What a power loss does to a lab node besides its processes and its disk. The node falls silent,
 * and loses the state that a machine keeps in memory. These functions do nothing in an experiment
 * without disks, or with `silent_power_off: false`. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_POWER_H
#define SEVER_CHAOS_CLUSTER_LOCAL_POWER_H

#include "chaos/cluster/cluster.h"

struct power;

/* Records the state to which the node returns after each power loss. Call it after `init`. */
[[nodiscard]]
int power_save(struct real_cluster *cluster, size_t node, struct error *error);
/* Records the network again, after the node's address has changed. */
[[nodiscard]]
int power_save_network(struct real_cluster *cluster, size_t node, struct error *error);
/* Disconnects nodes whose processes are stopped but not yet killed. power_reset reports errors. */
void power_disconnect(struct real_cluster *cluster, node_set nodes);
/* Restores the recorded state once the node's processes have ended. The node stays silent. */
[[nodiscard]]
int power_reset(struct real_cluster *cluster, size_t node, struct error *error);
/* Connects the node again if it was without power. */
[[nodiscard]]
int power_reconnect(struct real_cluster *cluster, size_t node, struct error *error);
void power_free(struct power *power);

#endif
