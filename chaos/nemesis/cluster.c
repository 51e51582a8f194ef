/* Code that the implementations of the cluster interface share. */
#include "chaos/nemesis/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/workload/resp.h"

void cluster_rule_free(struct cluster_rule *rule)
{
    ruleset_partition_free(&rule->partition);
    free(rule->faults);
    free(rule->links);
}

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

size_t cluster_find_node(const struct experiment_cluster *cluster, const char *name)
{
    size_t node = 0;
    while (node < cluster->node_count && strcmp(cluster->nodes[node], name) != 0)
        node++;
    return node;
}

bool cluster_info_leads(const struct experiment_cluster *cluster, const struct text *info,
                        uint64_t *term)
{
    char digits[24];
    resp_info_field(text_get(info), info->length, "term", digits, sizeof(digits));
    *term = strtoull(digits, NULL, 10);
    return cluster->leader_line &&
           resp_info_has_line(text_get(info), info->length, cluster->leader_line);
}
