/* This file applies the nemesis's rules to the virtual network and reads their counters. */
#include "chaos/sim/rules.h"

static size_t index_of(const struct ruleset *ruleset, const char *name)
{
    return (size_t)(ruleset_find_node(ruleset, name) - ruleset->nodes);
}

uint64_t sim_rules_count(const struct sim_network *network, const struct cluster_rule *rule)
{
    uint64_t affected = 0;
    for (size_t i = 0; i < rule->link_count; i++) {
        struct ruleset_link link = ruleset_partition_link(&rule->partition, i);
        rule->links[i].now.dropped = sim_link_at(network, index_of(&network->ruleset, link.from),
                                                 index_of(&network->ruleset, link.to))
                                         ->cut_packets;
        affected += rule->links[i].now.dropped;
    }
    for (size_t i = 0; i < rule->fault_count; i++)
        affected += sim_network_touched(network, rule->faults[i].name);
    return affected - rule->affected_before;
}

int sim_rules_change(struct sim_network *network, const struct cluster_change *change,
                     struct error *error)
{
    struct ruleset before;
    ruleset_copy(&before, &network->ruleset);
    cluster_change_apply(change, &network->ruleset);
    for (size_t node = 0; node < network->node_count && node < EXPERIMENT_NODES_MAX; node++) {
        for (size_t i = 0; i < change->removed_count; i++)
            network->client_cuts[node] -=
                (unsigned)node_set_has(change->removed[i]->unreachable, node);
        for (size_t i = 0; i < change->added_count; i++)
            network->client_cuts[node] +=
                (unsigned)node_set_has(change->added[i]->unreachable, node);
    }
    int code = sim_network_apply(network, &before, error);
    for (size_t i = 0; code == 0 && i < change->added_count; i++) {
        struct cluster_rule *rule = change->added[i];
        rule->link_count = rule->partition.link_count;
        rule->links = memory_allocate_zeroed(rule->link_count, sizeof(*rule->links));
        rule->affected_before += sim_rules_count(network, rule);
        for (size_t k = 0; k < rule->link_count; k++)
            rule->links[k].before = rule->links[k].now;
    }
    return code;
}

int sim_rules_measure(const struct sim_network *network, struct cluster_rule *rule,
                      struct text *evidence)
{
    uint64_t affected = sim_rules_count(network, rule);
    if (rule->fault_count)
        text_append(evidence, "affected %llu packet%s", (unsigned long long)affected,
                    affected == 1 ? "" : "s");
    else
        proof_describe_links(rule->links, rule->link_count, evidence);
    return affected > 0;
}
