#include "chaos/cluster/local/orphans.h"

#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/record.h"
#include "chaos/process/workers.h"

_Static_assert((int)EXPERIMENT_PORTS_MAX <= (int)WORKERS_PORTS_MAX,
               "A policy must hold all ports.");

static struct workers_policy make_policy(const struct real_cluster *cluster, size_t index)
{
    const struct experiment_cluster *described = &cluster->experiment->cluster;
    struct workers_policy policy = {0};
    for (int status = 0; status < WORKERS_STATUSES; status++)
        policy.statuses[status] = nemesis_excuses_status(described, index, status);
    for (size_t i = 0; i < described->port_count; i++)
        if (experiment_node_has_port(described, index, i))
            policy.ports[policy.port_count++] = described->ports[i].port;
    return policy;
}

void orphans_watch_node(struct real_cluster *cluster, size_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    if (!node->local->watches_orphans)
        return;
    const struct workers_policy policy = make_policy(cluster, index);
    process_watch_workers(&node->process, &policy, &node->local->orphans);
}

void orphans_begin_watching(struct real_cluster *cluster)
{
    const struct experiment *experiment = cluster->experiment;
    if (experiment->cluster.localhost || !experiment_expects(experiment, EXPECT_SHUTS_DOWN))
        return;
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct local_node *local = cluster->nodes[i].local;
        if (!local || local->image)
            continue;
        local->watches_orphans = true;
        orphans_watch_node(cluster, i);
    }
}

void orphans_append_warnings(const struct real_cluster *cluster, struct text *warnings)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].local && cluster->nodes[i].local->orphans.was_killed)
            text_append(warnings,
                        "the main process of %s exited, but a worker still held its port. The node "
                        "counted as running; make the server stop its workers\n",
                        cluster_node_name(cluster, i));
}
