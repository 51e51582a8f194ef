/* Maps the names of nodes to those of their pods.
 *
 * The two are usually equal. But a generated name ends with its pod, so a replay of a run that has
 * replaced the pod could not use it. Such nodes are named after their workload instead. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/cluster/kubernetes/pods.h"
#include "chaos/experiment/experiment.h"
#include "proxy/wire/codec.h"

static bool has_kind(const struct pod *pod, const char *prefix)
{
    return strncmp(pod->workload, prefix, strlen(prefix)) == 0;
}

bool pods_keeps_name(const struct pod *pod)
{
    return has_kind(pod, "statefulset/");
}

static bool is_taken(const struct experiment_adoption *adoption, const char *name)
{
    for (size_t i = 0; i < adoption->node_count; i++)
        if (strcmp(adoption->nodes[i], name) == 0)
            return true;
    return false;
}

/* A step that names no pod may come from a file that has lost its other steps by shrinking. */
static bool needs_stable_names(const struct experiment_step *step,
                               const struct experiment_adoption *adoption)
{
    for (size_t g = 0; g < step->group_count; g++)
        for (size_t m = 0; m < step->groups[g].count; m++) {
            const struct experiment_selector *member = &step->groups[g].members[m];
            if (member->kind == EXPERIMENT_NODE_NAMED && !is_taken(adoption, member->name))
                return true;
        }
    return step_replaces_pods(step->action);
}

void pods_name_nodes(struct real_cluster *cluster, struct experiment_adoption *adoption)
{
    json_t *reported = kube_at(adopted_of(cluster)->status, "nodes");
    bool renames = false;
    for (size_t i = 0; i < cluster->experiment->step_count; i++)
        renames |= needs_stable_names(&cluster->experiment->steps[i], adoption);
    for (size_t i = 0; i < adoption->node_count; i++) {
        struct pod *pod = &pods_of(cluster)->nodes[i];
        char name[RULESET_NAME_MAX] = "";
        snprintf(pod->workload, sizeof(pod->workload), "%s",
                 kube_text(kube_named(reported, adoption->nodes[i]), "workload"));
        if (!renames || !(has_kind(pod, "deployment/") || has_kind(pod, "daemonset/") ||
                          has_kind(pod, "replicaset/")))
            continue;
        for (unsigned number = 0; !number || is_taken(adoption, name); number++)
            snprintf(name, sizeof(name), "%.52s-%u", strchr(pod->workload, '/') + 1, number);
        memcpy(adopted_of(cluster)->nodes[i].name, adoption->nodes[i], sizeof(name));
        memcpy(adoption->nodes[i], name, sizeof(name));
    }
}

size_t pods_find_node(const struct real_cluster *cluster, const char *pod)
{
    size_t i = 0;
    while (i < cluster->node_count && strcmp(adopted_name(cluster, i), pod) != 0)
        i++;
    return i;
}

/* Fails if a rule with this end would miss the successor of a pod of `replaced`. */
[[nodiscard]]
static int check_end(const struct real_cluster *cluster, node_set replaced, const char *end,
                     struct error *error)
{
    size_t i = pods_find_node(cluster, end);
    if (i == cluster->node_count || !node_set_has(replaced, i) ||
        pods_keeps_name(&pods_of(cluster)->nodes[i]))
        return 0;
    return error_set(error, -EINVAL,
                     "a partition or fault applies to %s, but would miss its new pod, which has "
                     "another name: name %s in that step, which for an isolation means "
                     "writing it as a split, or do not overlap the two steps",
                     cluster_node_name(cluster, i), pods_of(cluster)->nodes[i].workload);
}

int pods_check_active_rules(const struct real_cluster *cluster, node_set nodes, struct error *error)
{
    struct ruleset rules = {0};
    json_t *json = NULL;
    int code = wire_client_request(cluster->client, "GET", "/v1/ruleset", NULL, &json, error);
    code = code ?: wire_decode_ruleset(json, &rules, error);
    for (size_t i = 0; i < rules.partition_count; i++)
        for (size_t end = 0; end < rules.partitions[i].end_count; end++)
            code = code ?: check_end(cluster, nodes, rules.partitions[i].ends[end], error);
    for (size_t i = 0; i < rules.fault_count; i++) {
        code = code ?: check_end(cluster, nodes, rules.faults[i].link.from, error);
        code = code ?: check_end(cluster, nodes, rules.faults[i].link.to, error);
    }
    ruleset_free(&rules);
    json_decref(json);
    return code;
}

int pods_translate_end(const struct real_cluster *cluster, char end[RULESET_NAME_MAX],
                       struct error *error)
{
    size_t i = nemesis_find_node(&cluster->experiment->cluster, end);
    if (i < cluster->node_count)
        snprintf(end, RULESET_NAME_MAX, "%s", adopted_name(cluster, i));
    return check_end(cluster, pods_of(cluster)->replacing, end, error);
}
