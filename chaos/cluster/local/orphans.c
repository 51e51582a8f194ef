#include "chaos/cluster/local/orphans.h"

#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/nemesis/record.h"
#include "chaos/process/workers.h"

_Static_assert((int)EXPERIMENT_PORTS_MAX <= (int)WORKERS_PORTS_MAX,
               "A policy must hold all ports.");

static bool waits_for_workers(const struct real_cluster *cluster)
{
    return format_has(cluster->experiment, FORMAT_JUDGES_LIFE_CYCLE);
}

void orphans_watch_node(struct real_cluster *cluster, size_t index)
{
    const struct experiment_cluster *described = &cluster->experiment->cluster;
    struct cluster_node *node = &cluster->nodes[index];
    if (!node->local->watches_orphans)
        return;
    struct workers_policy policy = {.waits = waits_for_workers(cluster)};
    for (int status = 0; status < WORKERS_STATUSES; status++)
        policy.statuses[status] = nemesis_excuses_status(described, index, status);
    for (size_t i = 0; i < described->port_count; i++)
        if (experiment_node_has_port(described, index, i))
            policy.ports[policy.port_count++] = described->ports[i].port;
    process_watch_workers(&node->process, &policy, &node->local->has_killed_orphan);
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
    const char *advice = waits_for_workers(cluster)
                             ? "The node counted as running; make the server stop its workers"
                             : "Sever killed that worker; set 'format: 11' to test whether it "
                               "shuts down by itself";
    for (size_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].local && cluster->nodes[i].local->has_killed_orphan)
            text_append(warnings,
                        "the main process of %s exited, but a worker still held its port. %s\n",
                        cluster_node_name(cluster, i), advice);
}
