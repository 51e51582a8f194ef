#include "chaos/cluster/local/cpu.h"

#include <inttypes.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/throttle.h"

#define SCAN_INTERVAL_NS (100 * NS_PER_MS)

void cpu_follow_processes(struct real_cluster *cluster, size_t node)
{
    struct local_node *local = cluster->nodes[node].local;
    if (!local->throttle || cluster_node_state(cluster, node) != CLUSTER_RUNNING ||
        monotonic_now_ns() < local->next_scan_ns)
        return;
    for (size_t k = 0; k <= cluster->nodes[node].sidecar_count; k++) {
        const struct process *process = cluster_process_at(&cluster->nodes[node], k);
        struct proc_tree tree;
        if (!process->running)
            continue;
        process_read_tree(process, &tree);
        throttle_add(local->throttle, &tree);
        proc_tree_free(&tree);
    }
    local->next_scan_ns = monotonic_now_ns() + SCAN_INTERVAL_NS;
}

int cpu_set_share(struct real_cluster *cluster, size_t node, uint32_t share_ppb,
                  struct error *error)
{
    struct local_node *local = cluster->nodes[node].local;
    throttle_destroy(local->throttle);
    local->throttle = NULL;
    local->next_scan_ns = 0;
    int code = share_ppb ? throttle_create(share_ppb, &local->throttle, error) : 0;
    cpu_follow_processes(cluster, node);
    return code;
}

void cpu_release(struct real_cluster *cluster, node_set nodes)
{
    for (; nodes; nodes &= nodes - 1) {
        struct local_node *local = cluster->nodes[node_set_first(nodes)].local;
        if (local->throttle)
            throttle_release(local->throttle);
        local->next_scan_ns = 0;
    }
}

bool cpu_measure(struct real_cluster *cluster, size_t node, struct text *evidence)
{
    struct throttle_totals totals = throttle_get_totals(cluster->nodes[node].local->throttle);
    const char *name = cluster_node_name(cluster, node);
    if (!totals.paused_ns) {
        text_append(evidence, "no process of %s was slowed", name);
        return false;
    }
    text_append(evidence, "%s had %" PRIu64 " pause%s, and could run for %.0f%% of the time", name,
                totals.pauses, totals.pauses == 1 ? "" : "s",
                100 * (double)totals.running_ns / (double)(totals.running_ns + totals.paused_ns));
    return true;
}
