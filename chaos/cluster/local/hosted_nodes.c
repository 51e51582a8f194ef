/* The user may declare nodes whose servers turn out to run in one process. All its sockets belong
 * to one of these nodes, the *host*. The others are *hosted*, and no fault affects them alone. */
#include <string.h>

#include "chaos/cluster/local/localhost_internal.h"

void localhost_report_hosts(struct real_cluster *cluster)
{
    struct localhost *self = localhost_of(cluster);
    json_t *hosts = json_object();
    for (size_t i = 0; i < cluster->node_count; i++) {
        size_t host = census_find_host(self->census, i);
        if (host != i)
            json_object_set_new(hosts, cluster_node_name(cluster, i),
                                json_string(cluster_node_name(cluster, host)));
    }
    if (self->hosts ? !json_equal(hosts, self->hosts) : json_object_size(hosts) > 0)
        wire_channel_send(&cluster->channel, json_pack("{s:O}", "hosts", hosts));
    json_decref(self->hosts);
    self->hosts = hosts;
}

static bool names(const struct experiment_step *step, const char *name)
{
    for (size_t i = 0; step->group_count && i < step->groups[0].count; i++)
        if (strcmp(step->groups[0].members[i].name, name) == 0)
            return true;
    return false;
}

/* severd checks the faults of the network. A word such as `all` skips a node without a process. */
const char *localhost_refuse_hosted(const struct real_cluster *cluster,
                                    const struct experiment_step *step, size_t node)
{
    bool needs_process = !step_changes_network(step->action) && !step->command.count;
    struct localhost *self = localhost_of(cluster);
    if (!needs_process || !names(step, cluster_node_name(cluster, node)))
        return NULL;
    size_t host = census_find_host(self->census, node);
    if (host == node)
        return NULL;
    text_clear(&self->refusal);
    text_append(&self->refusal,
                "it runs in one process with another node: name %s to affect the whole process, or "
                "start each server as a process of its own",
                cluster_node_name(cluster, host));
    return text_get(&self->refusal);
}

void localhost_explain_hosted(const struct real_cluster *cluster, size_t node, struct text *out)
{
    size_t host = census_find_host(localhost_of(cluster)->census, node);
    if (host != node)
        text_append(out,
                    "the ports of %s and %s belong to one process, whose servers Sever cannot tell "
                    "apart: start each server as a process of its own, or declare them as one node",
                    cluster_node_name(cluster, host), cluster_node_name(cluster, node));
}
