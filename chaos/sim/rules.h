/* These functions implement the network operations of the cluster interface on the virtual network.
 * The simulator and Maelstrom tests share them. */
#ifndef SEVER_CHAOS_SIM_RULES_H
#define SEVER_CHAOS_SIM_RULES_H

#include "chaos/nemesis/cluster.h"
#include "chaos/sim/network.h"

[[nodiscard]]
int sim_rules_change(struct sim_network *network, const struct cluster_change *change,
                     struct error *error);
/* Returns how many packets an active rule has affected or cut. */
uint64_t sim_rules_count(const struct sim_network *network, const struct cluster_rule *rule);
int sim_rules_measure(const struct sim_network *network, struct cluster_rule *rule,
                      struct text *evidence);

#endif
