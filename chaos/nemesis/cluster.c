/* Code that the implementations of the cluster interface share. */
#include "chaos/nemesis/cluster.h"

void cluster_change_apply(const struct cluster_change *change, struct ruleset *ruleset)
{
    for (size_t i = 0; i < change->removed_count; i++) {
        const struct cluster_rule *rule = change->removed[i];
        if (rule->fault_count == 0)
            ruleset_remove_partition(ruleset, rule->name);
        for (size_t k = 0; k < rule->fault_count; k++)
            ruleset_remove_fault(ruleset, rule->faults[k].name);
    }
    for (size_t i = 0; i < change->added_count; i++) {
        const struct cluster_rule *rule = change->added[i];
        if (rule->fault_count == 0)
            ruleset_add_partition(ruleset, &rule->partition);
        for (size_t k = 0; k < rule->fault_count; k++)
            ruleset_add_fault(ruleset, &rule->faults[k]);
    }
}
