/* Starts a cluster for the first time. Each node and job starts, after its `init`, as soon as the
 * start order allows it. `once` runs when all nodes have started, and then the remaining jobs have
 * to complete. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/power.h"
#include "chaos/cluster/nodes.h"
#include "chaos/cluster/script.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/placeholders.h"
#include "proxy/base/monotonic.h"

enum { INIT_PAUSE_MS = 10, ONCE_PAUSE_MS = 200, READY_PAUSE_MS = 20 };

[[nodiscard]]
static int await_end(struct real_cluster *cluster, struct process *process, const char *log,
                     struct cluster_wait *progress, uint64_t deadline_ns, struct error *error)
{
    while (process_poll(process)) {
        cluster_report_wait_with_log(cluster, progress, log);
        int code = cluster_pause(cluster, INIT_PAUSE_MS, error);
        if (code == 0 && !cluster->plays_startup) /* Otherwise the pause has checked this. */
            code = cluster_check_alive(cluster, error);
        if (code < 0)
            return code;
        if (monotonic_now_ns() >= deadline_ns)
            return error_set(error, -ETIMEDOUT, "it did not finish in time");
    }
    return 0;
}

[[nodiscard]]
static int run_init(struct real_cluster *cluster, size_t i, uint64_t deadline_ns,
                    struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    struct process process = {0};
    char status[64];
    const char *log = node->local->init_log;
    char *const *command = node->local->init;
    if (!command)
        return 0;
    int code = cluster_launch_in_node(cluster, node, command, log, false, &process, error);
    if (code < 0)
        return code;
    struct cluster_wait progress = {.what = "'init'"};
    code = await_end(cluster, &process, log, &progress, deadline_ns, error);
    process_kill(&process);
    if (code == 0 && process.status != 0) {
        struct text tail = {0};
        cluster_append_exit_reason(cluster, &process, log, process.status, NULL, &tail);
        code = error_set(error, -ECHILD, "init of %s failed, %s", cluster_node_name(cluster, i),
                         process_describe_status(process.status, status, sizeof(status)));
        error_append_details(error, " (its log: %s)%s", log, text_get(&tail));
        text_free(&tail);
    } else if (code == -ETIMEDOUT) {
        error_set(error, code,
                  "init of %s did not finish in time: allow more time, for example with ready: "
                  "{within: 5m}",
                  cluster_node_name(cluster, i));
        error_append_details(error, " (its log: %s)", log);
    }
    return code;
}

/* Repeats the command until it succeeds, because it may need the nodes to have found each other. */
[[nodiscard]]
static int run_once(struct real_cluster *cluster, char *const *arguments, const char *log,
                    uint64_t deadline_ns, struct error *error)
{
    char status[64] = "it is still running"; /* Each finished attempt overwrites this text. */
    struct cluster_wait progress = {.what = "'once'"};
    for (;;) {
        struct process process = {0};
        int code = cluster_launch_in_node(cluster, &cluster->nodes[0], arguments, log, true,
                                          &process, error);
        if (code < 0)
            return code;
        code = await_end(cluster, &process, log, &progress, deadline_ns, error);
        process_kill(&process);
        if ((code < 0 && code != -ETIMEDOUT) || (code == 0 && process.status == 0))
            return code;
        if (code == 0)
            process_describe_status(process.status, status, sizeof(status));
        int alive = cluster_check_alive(cluster, error);
        if (alive < 0)
            return alive;
        if (code == 0 && monotonic_now_ns() < deadline_ns) {
            code = cluster_pause(cluster, ONCE_PAUSE_MS, error);
            if (code < 0)
                return code;
            continue;
        }
        struct text tail = {0};
        cluster_append_log_tail(cluster, log, &tail);
        error_set(error, -ETIMEDOUT, "'once' did not succeed in time: %s", status);
        error_append_details(error, " (its log: %s)%s", log, text_get(&tail));
        text_free(&tail);
        return -ETIMEDOUT;
    }
}

[[nodiscard]]
static int launch_once(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_words *words = &cluster->experiment->cluster.once;
    char **arguments = NULL, *log = NULL;
    if (!words->count)
        return 0;
    int code =
        cluster_prepare_program(cluster, 0, words, "cluster.once", "once", &arguments, &log, error);
    if (code == 0)
        code = run_once(cluster, arguments, log, deadline_ns, error);
    placeholders_free_words(arguments);
    free(log);
    return code;
}

/* ---- the start order ------------------------------------------------------------------------- */

/* The nodes and jobs that have met each condition so far. */
typedef node_set start_progress[AFTER_CONDITIONS];

[[nodiscard]]
static int begin(struct real_cluster *cluster, size_t i, uint64_t deadline_ns, struct error *error)
{
    int code = run_init(cluster, i, deadline_ns, error);
    if (code == 0) /* This follows `init`, which may create the script. */
        code = script_resolve(cluster, i, cluster->nodes[i].arguments, error);
    if (code == 0 && i < cluster->node_count)
        code = power_save(cluster, i, error) ?: cluster_begin_disk(cluster, i, error);
    cluster->plays_startup = cluster->play_startup != NULL;
    code = code < 0 ? code : cluster_pause(cluster, 0, error);
    return code < 0 ? code : cluster_start_node(cluster, i, error);
}

static node_set find_unmet(const node_set wanted[AFTER_CONDITIONS], const start_progress met)
{
    node_set unmet = 0;
    for (size_t k = 0; k < AFTER_CONDITIONS; k++)
        unmet |= wanted[k] & ~met[k];
    return unmet;
}

static uint64_t optional_ns(const struct real_cluster *cluster, size_t i)
{
    const struct experiment_launch *launches = cluster->experiment->cluster.launches;
    return launches ? launches[i].settings.optional_ns : 0;
}

/* A job that has completed also counts as healthy. One that fails may be restarted. */
[[nodiscard]]
static int poll_job(struct real_cluster *cluster, size_t i, start_progress met, struct error *error)
{
    struct cluster_node *job = &cluster->nodes[i];
    char what[CLUSTER_EXIT_TEXT_MAX];
    if (!nodes_local.has_ended(cluster, i, what, sizeof(what)))
        return 0;
    cluster_set_state(job, CLUSTER_DOWN);
    process_kill(&job->health.attempt.process);
    if (job->status != 0 && cluster_apply_restart_policy(cluster, i)) {
        cluster_note_early_restart(cluster, i, what);
    } else if (job->status == 0 || optional_ns(cluster, i)) {
        job->was_skipped |= job->status != 0;
        met[AFTER_HEALTHY] |= node_set_of(i);
        met[AFTER_COMPLETED] |= node_set_of(i);
    } else {
        error_set(error, -ECHILD, "the job %s failed: it %s", cluster_node_name(cluster, i), what);
        error_append_details(error, " (its log: %s)", job->log_path);
        return -ECHILD;
    }
    return 0;
}

[[nodiscard]]
static int advance(struct real_cluster *cluster, size_t i, start_progress met, uint64_t deadline_ns,
                   struct error *error)
{
    const struct experiment_order *order = &cluster->experiment->cluster.order;
    bool is_job = i >= cluster->node_count;
    if (node_set_has(met[AFTER_COMPLETED], i) || find_unmet(order->after[i], met))
        return 0;
    if (!node_set_has(met[AFTER_STARTED], i)) {
        /* The waits for ports add up along a chain, so they may use only half of the time. */
        uint64_t half_ns = cluster->experiment->cluster.ready_within_ns / 2;
        if (monotonic_now_ns() + half_ns < deadline_ns && !services_may_start(cluster, i))
            return 0;
        met[AFTER_STARTED] |= node_set_of(i);
        return begin(cluster, i, deadline_ns, error);
    }
    if (node_set_has(order->awaited & ~met[AFTER_HEALTHY], i) &&
        (!is_job || cluster->nodes[i].health.arguments))
        node_set_put(&met[AFTER_HEALTHY], i, cluster_has_started(cluster, i));
    if (node_set_has(order->awaited & ~met[AFTER_HEALTHY], i) && optional_ns(cluster, i) &&
        (cluster->nodes[i].early_restarts ||
         monotonic_now_ns() >=
             atomic_load(&cluster->nodes[i].since_ns) + optional_ns(cluster, i))) {
        cluster->nodes[i].was_skipped = true;
        met[AFTER_HEALTHY] |= node_set_of(i);
    }
    return is_job ? poll_job(cluster, i, met, error) : 0;
}

/* Follows the dependencies of one of the `unmet` to a node or job that runs. */
static size_t find_obstacle(const struct experiment_order *order, node_set unmet,
                            const start_progress met)
{
    size_t i = 0;
    for (; unmet; unmet = find_unmet(order->after[i], met))
        i = node_set_first(unmet);
    return i;
}

[[nodiscard]]
static int report_unfinished_job(const struct real_cluster *cluster, size_t i, struct error *error)
{
    const struct cluster_node *job = &cluster->nodes[i];
    struct text tail = {0};
    cluster_append_log_tail(cluster, job->log_path, &tail);
    error_set(error, -ETIMEDOUT, "the job %s %s", cluster_node_name(cluster, i),
              job->early_restarts ? "kept failing"
                                  : "did not finish in time: allow more, as in ready: {within: "
                                    "5m}, or leave it out of 'jobs' if it is a server");
    error_append_details(error, " (its log: %s)%s", job->log_path, text_get(&tail));
    text_free(&tail);
    return -ETIMEDOUT;
}

[[nodiscard]]
static int reach(struct real_cluster *cluster, const start_progress goal, start_progress met,
                 uint64_t deadline_ns, struct error *error)
{
    const struct experiment_order *order = &cluster->experiment->cluster.order;
    char what[RULESET_NAME_MAX + 24];
    struct cluster_wait wait = {.what = what};
    int code = 0;
    while (code == 0 && find_unmet(goal, met)) {
        for (size_t k = 0; code == 0 && k < cluster->node_count + cluster->job_count; k++)
            code = advance(cluster, order->sequence[k], met, deadline_ns, error);
        if (code < 0 || !find_unmet(goal, met) || (code = cluster_check_alive(cluster, error)) < 0)
            break;
        size_t i = find_obstacle(order, find_unmet(goal, met), met);
        bool is_job = i >= cluster->node_count;
        if (monotonic_now_ns() >= deadline_ns)
            return is_job ? report_unfinished_job(cluster, i, error)
                          : cluster_report_not_started(cluster, i, error);
        snprintf(what, sizeof(what), "%s %s", is_job ? "running the job" : "starting",
                 cluster_node_name(cluster, i));
        cluster_report_wait_with_log(cluster, &wait, cluster->nodes[i].log_path);
        code = cluster_pause(cluster, READY_PAUSE_MS, error);
    }
    return code;
}

int cluster_start_in_order(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    node_set nodes = node_set_all(cluster->node_count);
    start_progress goal = {[AFTER_STARTED] = nodes,
                           [AFTER_HEALTHY] = section->order.awaited & nodes};
    /* The workload's job is not a part of the startup. */
    start_progress met = {[AFTER_COMPLETED] =
                              section->load_job ? node_set_of(section->load_job) : 0};
    if (cluster->backend->start)
        return cluster->backend->start(cluster, deadline_ns, error)
                   ?: launch_once(cluster, deadline_ns, error);
    int code =
        reach(cluster, goal, met, deadline_ns, error) ?: launch_once(cluster, deadline_ns, error);
    goal[AFTER_COMPLETED] = node_set_all(experiment_launch_count(section)) & ~nodes;
    return code < 0 ? code : reach(cluster, goal, met, deadline_ns, error);
}
