/* A name selects an entry of `also` with its descendants, or else all processes of the node that
 * the kernel knows by that name.
 *
 * If a step kills a process that Sever has started, the node remembers the name. That exit does not
 * end the node, and a restart with the same name starts the process again. */
#include "chaos/cluster/local/one_process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/array.h"

#define SIGNAL_TIMEOUT_NS (5 * NS_PER_S)
enum { SCAN_PAUSE_MS = 2 };

struct match {
    pid_t pid;
    bool is_stopped;
    bool is_traced; /* It is either paused or stopped for a tracer. */
};

struct target {
    struct real_cluster *cluster;
    struct cluster_node *node;
    const char *name;
    size_t sidecar;        /* the index for cluster_process_at, or 0 if the name is a program's */
    struct match *matches; /* the result of the last scan */
    size_t count;
    struct text others; /* the names of the remaining processes */
};

/* A node's orphans are in each of its trees, and count for its command. */
static void scan(struct target *target)
{
    free(target->matches);
    target->matches = NULL;
    target->count = 0;
    text_clear(&target->others);
    for (size_t k = 0; k <= target->node->sidecar_count; k++) {
        struct proc_tree tree;
        process_read_tree(cluster_process_at(target->node, k), &tree);
        for (size_t i = 0; i < tree.count; i++) {
            const struct proc_stat *stat = &tree.items[i].stat;
            if (k > 0 && tree.items[i].root != 0)
                continue;
            struct match match = {stat->pid, proc_tree_is_stopped(&tree, i), stat->state == 't'};
            if (target->sidecar ? k == target->sidecar
                                : strncmp(stat->name, target->name, sizeof(stat->name) - 1) == 0)
                ARRAY_APPEND(target->matches, target->count, match);
            else if (!strstr(text_get(&target->others), stat->name))
                text_append(&target->others, "%s%s", target->others.length ? ", " : "", stat->name);
        }
        proc_tree_free(&tree);
    }
}

static bool has_match(const struct target *target, pid_t pid)
{
    for (size_t i = 0; i < target->count; i++)
        if (target->matches[i].pid == pid)
            return true;
    return false;
}

[[nodiscard]]
static int scan_again(struct target *target, uint64_t began_ns, struct error *error)
{
    if (monotonic_now_ns() >= began_ns + SIGNAL_TIMEOUT_NS)
        return error_set(error, -ETIMEDOUT, "%s did not react to the signal", target->name);
    if (cluster_disk_of(target->node)->path.length)
        cluster_hurry_disk(cluster_disk_of(target->node));
    poll(NULL, 0, SCAN_PAUSE_MS);
    scan(target);
    return 0;
}

/* Two scans have to agree, because one can miss a process that is being forked. */
[[nodiscard]]
static int set_stopped(struct target *target, bool stopped, struct error *error)
{
    uint64_t began_ns = monotonic_now_ns();
    int code = 0;
    for (unsigned agreeing = 0; code == 0 && agreeing < 2;) {
        agreeing++;
        for (size_t i = 0; i < target->count; i++) {
            const struct match *match = &target->matches[i];
            if (!stopped && match->is_stopped)
                interruption_find(match->pid, &target->node->local->by_pause);
            kill(match->pid, stopped ? SIGSTOP : SIGCONT);
            if (!match->is_traced && match->is_stopped != stopped)
                agreeing = 0;
        }
        code = scan_again(target, began_ns, error);
    }
    return code;
}

/* Only the present processes are killed, and not those with which a supervisor replaces them. */
[[nodiscard]]
static int kill_matches(struct target *target, struct error *error)
{
    uint64_t began_ns = monotonic_now_ns();
    size_t count = target->count;
    struct match *victims = memory_copy(target->matches, count, sizeof(*victims));
    int result = CLUSTER_CHILD_KILLED, code = 0;
    for (size_t i = 0; i < count; i++)
        kill(victims[i].pid, SIGKILL);
    for (size_t k = 0; k <= target->node->sidecar_count; k++) {
        struct process *process = cluster_process_at(target->node, k);
        if (!has_match(target, process->pid))
            continue;
        process_kill(process);
        snprintf(target->node->local->killed_as[k], RULESET_NAME_MAX, "%s", target->name);
        result = 0;
    }
    for (size_t i = 0; i < count; i++)
        while (code == 0 && has_match(target, victims[i].pid))
            code = scan_again(target, began_ns, error);
    free(victims);
    return code < 0 ? code : result;
}

/* Returns CLUSTER_CHILD_MISSING if neither Sever nor a supervisor has started the process. */
[[nodiscard]]
static int start_killed(const struct target *target, struct error *error)
{
    struct cluster_node *node = target->node;
    bool runs = target->count > 0;
    for (size_t k = 0; k <= node->sidecar_count; k++) {
        if (strcmp(node->local->killed_as[k], target->name) != 0)
            continue;
        int code = cluster_launch_in_node(target->cluster, node,
                                          k ? node->sidecars[k - 1].arguments : node->arguments,
                                          k ? node->sidecars[k - 1].log_path : node->log_path,
                                          false, cluster_process_at(node, k), error);
        if (code < 0)
            return code;
        node->local->killed_as[k][0] = '\0';
        runs = true;
    }
    return runs ? 0 : CLUSTER_CHILD_MISSING;
}

[[nodiscard]]
static int act(struct target *target, enum experiment_action action, struct text *evidence,
               struct error *error)
{
    if (action == EXPERIMENT_RESTART)
        return start_killed(target, error);
    if (target->count == 0 && action != EXPERIMENT_RESUME)
        return error_set(error, -ESRCH, "no process named %s is running on the node, which has %s",
                         target->name, target->others.length ? text_get(&target->others) : "none");
    text_append(evidence, "%zu process%s %s", target->count,
                target->count == 1 ? " was" : "es were", step_type_of(action)->signal.participle);
    return action == EXPERIMENT_KILL ? kill_matches(target, error)
                                     : set_stopped(target, action == EXPERIMENT_PAUSE, error);
}

int cluster_signal_process(struct real_cluster *cluster, size_t node, enum experiment_action action,
                           const char *name, struct text *evidence, struct error *error)
{
    const struct experiment_launch *launch = &cluster->experiment->cluster.launches[node];
    struct target target = {.cluster = cluster, .node = &cluster->nodes[node], .name = name};
    for (size_t k = 0; k < launch->also_count; k++)
        if (strcmp(launch->also[k].name, name) == 0)
            target.sidecar = k + 1;
    scan(&target);
    int result = act(&target, action, evidence, error);
    cluster_set_state(target.node, CLUSTER_RUNNING); /* Its earlier responses are outdated. */
    free(target.matches);
    text_free(&target.others);
    return result;
}
