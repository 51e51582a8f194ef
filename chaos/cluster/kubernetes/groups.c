/* Compares the groups that the timeline names with their current members.
 *
 * The hosts apply a rule to whichever pods are in its groups. The checkers, however, derive the
 * sides of a partition from the members at the start, so no node may join or leave such a group. */
#include <errno.h>
#include <string.h>

#include "chaos/cluster/kubernetes/pods.h"
#include "chaos/experiment/experiment.h"

/* Words such as `rest`, shapes and the other side of an isolation stand only for known nodes. */
static bool covers(const struct experiment_step *step, const struct ruleset *rules, const char *pod)
{
    bool is_literal = !step->shape && step->group_count != 1;
    bool shares_nodes =
        step_has_link_fault(step->action) &&
        (step_uses(step, EXPERIMENT_NODE_ALL) || step_uses(step, EXPERIMENT_NODE_FOLLOWERS));
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++) {
            const struct experiment_selector *member = &step->groups[g].members[m];
            if (ruleset_end_covers(rules, member->name, pod) && !shares_nodes)
                return true;
            is_literal &= member->name[0] != '\0';
        }
    return is_literal;
}

bool pods_is_covered(const struct real_cluster *cluster, json_t *pod)
{
    const struct experiment *experiment = cluster->experiment;
    const struct ruleset *rules = &adopted_of(cluster)->rules;
    const char *name = kube_text(pod, "name"), *state = kube_text(pod, "state");
    bool is_covered = false;
    if (strcmp(state, "adopted") != 0) /* Its host and its zone may not be known yet. */
        return rules->group_count && strcmp(state, "joining") == 0;
    if (rules->group_count && !ruleset_find_node(rules, name))
        return true; /* It has gone since its report was read. */
    for (size_t i = 0; i < rules->group_count; i++)
        is_covered |= ruleset_end_covers(rules, rules->groups[i].name, name);
    for (size_t i = 0; i < experiment->step_count; i++)
        if (step_changes_network(experiment->steps[i].action))
            is_covered &= covers(&experiment->steps[i], rules, name);
    return is_covered && !fault_policy_of(experiment)->seed_draws_faults;
}

[[nodiscard]]
static int check_members(const struct real_cluster *cluster,
                         const struct experiment_selector *group, struct error *error)
{
    const struct ruleset *rules = &adopted_of(cluster)->rules;
    for (size_t i = 0; group->nodes && i < cluster->node_count; i++) {
        const char *pod = adopted_text(cluster, i, "name");
        bool was_member = node_set_has(group->nodes, i);
        if (adopted_require(cluster, i, NULL) == 0 && !pods_is_replaced(cluster, i) &&
            ruleset_find_node(rules, pod) &&
            ruleset_end_covers(rules, group->name, pod) != was_member)
            return error_set(error, -EREMOTE,
                             "%s has %s %s during the run, so the sides of its partition are "
                             "uncertain: name a workload or nodes instead",
                             cluster_node_name(cluster, i), was_member ? "left" : "joined",
                             group->name);
    }
    return 0;
}

int pods_check_groups(struct real_cluster *cluster, struct error *error)
{
    int code = adopted_refresh_groups(cluster, error);
    for (size_t i = 0; i < cluster->experiment->step_count; i++) {
        const struct experiment_step *step = &cluster->experiment->steps[i];
        for (size_t g = 0; step_is_partition(step->action) && g < step->group_count; g++)
            for (size_t m = 0; code == 0 && m < step->groups[g].count; m++)
                code = check_members(cluster, &step->groups[g].members[m], error);
    }
    return code;
}
