/* Starts the nodes, and watches for exits until the cluster is ready. */
#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "chaos/process/reach.h"
#include "chaos/process/view_limits.h"

enum { LOOP_RESTARTS = 5 };

int cluster_start_nodes(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    return cluster->owned ? cluster->owned->start(cluster, deadline_ns, error) : 0;
}

/* The loop may end once another node is ready, so the startup goes on. */
void cluster_note_early_restart(struct real_cluster *cluster, size_t i, const char *what)
{
    struct text line = {0};
    if (++cluster->nodes[i].early_restarts != LOOP_RESTARTS || !cluster->notify)
        return;
    text_append(&line,
                "%s keeps exiting, and is restarted until the time of 'ready' is over: it %s",
                cluster_node_name(cluster, i), what);
    cluster->notify(cluster->context, text_get(&line));
    text_free(&line);
}

int cluster_check_alive(struct real_cluster *cluster, struct error *error)
{
    char what[CLUSTER_EXIT_TEXT_MAX];
    if (cluster->plays_startup)
        return cluster_pause(cluster, 0, error);
    int node = cluster_poll_exit(cluster, what, sizeof(what));
    if (node < 0)
        return cluster_check_severd(cluster, error) ?: reach_check_start(error);
    int status = cluster_node_status(cluster, (size_t)node);
    if (WIFEXITED(status) &&
        restart_policy_expects(experiment_restart_of(&cluster->experiment->cluster, (size_t)node),
                               WEXITSTATUS(status)) &&
        cluster_apply_restart_policy(cluster, (size_t)node)) {
        cluster_note_early_restart(cluster, (size_t)node, what);
        return 0;
    }
    /* `sever wrap`, which has no duration, gives no verdict. A job need not be declared there. */
    if (status == 0 && cluster->experiment->cluster.is_stack && !cluster->experiment->duration_ns &&
        !node_set_has(cluster->experiment->cluster.order.awaited, (size_t)node))
        return 0;
    error_set(error, -ECHILD, "before it was ready, %s %s",
              cluster_node_name(cluster, (size_t)node), what);
    if (!cluster->type->adopts_nodes)
        error_append_details(error, " (its log: %s)", cluster->nodes[node].log_path);
    cluster_explain_busy_port(cluster, (size_t)node, error);
    view_limits_explain_start(what, error);
    services_explain_early_exit(cluster, (size_t)node, error);
    return -ECHILD;
}

int cluster_find_start_crash(const struct real_cluster *cluster, struct text *description)
{
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (!node->exit_signal)
            continue;
        text_append(description, "%s %s while the cluster started: %s",
                    cluster_node_name(cluster, i),
                    node->exit_signal == SIGSEGV ? "had a segmentation fault" : "aborted",
                    node->exit_message);
        return node->exit_signal;
    }
    return 0;
}

void cluster_warn_of_startup(const struct real_cluster *cluster, struct text *warnings)
{
    for (size_t i = 0; i < cluster->node_count + cluster->job_count; i++) {
        size_t count = cluster->nodes[i].early_restarts;
        if (count)
            text_append(warnings, "%s exited and was restarted %zu time%s during the startup\n",
                        cluster_node_name(cluster, i), count, count == 1 ? "" : "s");
        if (cluster->nodes[i].was_skipped)
            text_append(warnings,
                        "the startup went on without %s, which is optional, and failed or was not "
                        "healthy in time\n",
                        cluster_node_name(cluster, i));
    }
}
