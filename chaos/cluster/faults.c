/* Kills, stops, pauses, resumes and restarts nodes, whoever has started them (nodes.h). A node that
 * is killed or paused must also fall silent, or the step fails. */
#include <errno.h>
#include <string.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/commands.h"
#include "chaos/cluster/internal.h"
#include "chaos/cluster/membership.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"

#define SILENCE_NS (100 * NS_PER_MS)

/* A word such as `leader` can turn out to be any node. */
static bool may_select(const struct experiment_step *step, const char *name)
{
    for (size_t m = 0; step->group_count && m < step->groups[0].count; m++) {
        const struct experiment_selector *member = &step->groups[0].members[m];
        if (member->kind != EXPERIMENT_NODE_NAMED || member->nodes ||
            strcmp(member->name, name) == 0)
            return true;
    }
    return false;
}

int cluster_check_step(const struct real_cluster *cluster, const struct experiment_step *step,
                       struct error *error)
{
    const struct nodes *nodes = cluster->backend->nodes;
    bool hits = step->action == EXPERIMENT_KILL || step->action == EXPERIMENT_RESTART ||
                step->action == EXPERIMENT_PAUSE || step->action == EXPERIMENT_RESUME;
    if (step->command.count && !step->group_count)
        return commands_check(cluster, step, CLUSTER_HOST, error);
    for (size_t i = 0; i < cluster->node_count; i++) {
        const char *name = cluster_node_name(cluster, i);
        if (!may_select(step, name))
            continue;
        const char *why = hits && nodes->unable ? nodes->unable(cluster, i, step->action) : NULL;
        if (cluster->backend->refuse_step)
            why = cluster->backend->refuse_step(cluster, step, i);
        if (why)
            return error_set(error, -EOPNOTSUPP, "'%s' can't be applied to %s: %s", step->text,
                             name, why);
        int code = step->command.count ? commands_check(cluster, step, i, error) : 0;
        if (code < 0)
            return code;
    }
    return 0;
}

/* With a client program, the ports show only whether a node is dead, because the kernel keeps
 * accepting connections for a stopped process. */
static bool still_serves(struct real_cluster *cluster, size_t i)
{
    const struct experiment_cluster *described = &cluster->experiment->cluster;
    if (!system_type_of(described->system)->answers_by_program)
        return cluster_node_responds(cluster, i, SILENCE_NS);
    return cluster_node_state(cluster, i) == CLUSTER_DOWN &&
           experiment_node_has_ports(described, i) &&
           cluster_ports_are_open(cluster, i, SILENCE_NS);
}

/* A node that still serves has not stopped, whatever /proc says. */
[[nodiscard]]
static int require_silence(const struct real_cluster *cluster, size_t i, bool serves,
                           const char *what, struct error *error)
{
    if (!serves)
        return 0;
    return error_set(
        error, -EBUSY,
        "%s was %s but still %s: its server is a process that the node's command did not start",
        cluster_node_name(cluster, i), what,
        cluster->programs ? "has its ports open" : "answers PING");
}

static void *test_silence(void *context)
{
    struct cluster_silence_test *test = context;
    test->serves = still_serves(test->cluster, test->node);
    atomic_store(&test->done, true);
    return NULL;
}

void cluster_end_silence_test(struct cluster_node *node)
{
    if (node->silence_test.cluster)
        pthread_join(node->silence_test.thread, NULL);
    node->silence_test.cluster = NULL;
}

[[nodiscard]]
static int start_silence_test(struct real_cluster *cluster, size_t i, struct error *error)
{
    struct cluster_silence_test *test = &cluster->nodes[i].silence_test;
    *test = (struct cluster_silence_test){
        .cluster = cluster, .node = i, .paused_ns = monotonic_now_ns()};
    int code = pthread_create(&test->thread, NULL, test_silence, test);
    if (code == 0)
        return 0;
    test->cluster = NULL;
    return error_set(error, -EIO, "can't start a thread: %s", strerror(code));
}

[[nodiscard]]
static int signal_node(struct real_cluster *cluster, const struct experiment_step *step, size_t i,
                       struct error *error)
{
    const struct nodes *nodes = cluster->backend->nodes;
    bool pauses = step->action == EXPERIMENT_PAUSE, resumes = step->action == EXPERIMENT_RESUME;
    if (step->action == EXPERIMENT_STOP)
        return cluster->owned->begin_stop(cluster, i, error);
    struct experiment_step changed = *step;
    if (step->wipes)
        changed.command = cluster->experiment->cluster.launches[i].joining;
    int code = changed.command.count ? commands_replace(cluster, &changed, i, error) : 0;
    if (code == 0)
        code = nodes->begin(cluster, i, step->action, error);
    if (code < 0)
        return code;
    cluster_set_state(&cluster->nodes[i], pauses    ? CLUSTER_PAUSED
                                          : resumes ? CLUSTER_RUNNING
                                                    : CLUSTER_DOWN);
    return 0;
}

int cluster_signal(struct real_cluster *cluster, const struct experiment_step *step, node_set nodes,
                   struct error *error)
{
    int code = 0;
    if (step->action == EXPERIMENT_KILL && step->disk.aim.during) {
        cluster->owned->begin_aimed_kill(cluster, nodes);
        return 0;
    }
    if (step->action == EXPERIMENT_KILL && !step->process[0] && cluster->owned &&
        cluster->experiment->cluster.is_stack)
        cluster->owned->halt(cluster, nodes);
    if (step->action == EXPERIMENT_POWER_OFF) {
        cluster->owned->begin_power_off(cluster, nodes);
        return 0;
    }
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        code = node_set_has(nodes, i) ? signal_node(cluster, step, i, error) : 0;
    return code;
}

/* Changes the data or the address of a node between its kill and its restart. */
[[nodiscard]]
static int alter_node(struct real_cluster *cluster, const struct experiment_step *step, size_t i,
                      struct error *error)
{
    int code = cluster->backend->nodes->complete(cluster, i, EXPERIMENT_KILL, error);
    if (code == 0 && step->wipes)
        code = cluster->owned->wipe(cluster, i, error);
    if (code == 0 && step->changes_address)
        code = cluster->owned->change_address(cluster, i, error);
    return code;
}

int cluster_confirm(struct real_cluster *cluster, const struct experiment_step *step, size_t i,
                    struct cluster_outcome *outcome, struct error *error)
{
    struct cluster_node *node = &cluster->nodes[i];
    int code = 0;
    if (step->action == EXPERIMENT_STOP) {
        code = cluster->owned->confirm_stop(cluster, i, step->within_ns, outcome);
        return code < 0 ? code
                        : require_silence(cluster, i, still_serves(cluster, i), "stopped", error);
    }
    if (step->action == EXPERIMENT_POWER_OFF) {
        code = cluster->owned->complete_power_off(cluster, i, &step->disk, outcome, error);
        return code < 0
                   ? code
                   : require_silence(cluster, i, still_serves(cluster, i), "powered off", error);
    }
    if (step_starts_nodes(step->action))
        node->service.is_restart_scripted = stack_is_restart_scripted(cluster->experiment, step);
    if (step->wipes || step->changes_address)
        code = alter_node(cluster, step, i, error);
    if (code == 0 && !node->silence_test.cluster)
        code = cluster->backend->nodes->complete(cluster, i, step->action, error);
    if (code == 0 && step->action == EXPERIMENT_PAUSE && !node->silence_test.cluster)
        code = start_silence_test(cluster, i, error);
    if (code < 0)
        return code;
    text_append(&outcome->evidence, "%s", node->evidence);
    outcome->earliest_ns = node->earliest_ns;
    if (step->action == EXPERIMENT_KILL)
        return require_silence(cluster, i, still_serves(cluster, i), "killed", error);
    if (step->action != EXPERIMENT_PAUSE)
        return 0;
    if (!atomic_load(&node->silence_test.done))
        return -EAGAIN;
    cluster_end_silence_test(node);
    outcome->effect_ns = node->silence_test.paused_ns;
    return require_silence(cluster, i, node->silence_test.serves, "stopped", error);
}

int cluster_poll_exit(struct real_cluster *cluster, char *what, size_t size)
{
    if (cluster->owned)
        cluster->owned->update_names(cluster, 0);
    for (size_t i = 0; i < cluster->node_count; i++) {
        if (cluster_node_state(cluster, i) == CLUSTER_DOWN ||
            !cluster->backend->nodes->has_ended(cluster, i, what, size) ||
            (cluster->owned && cluster->owned->absorbs_exit(cluster, i)) ||
            services_absorb_exit(cluster, i))
            continue;
        cluster_set_state(&cluster->nodes[i], CLUSTER_DOWN);
        return (int)i;
    }
    return -1;
}

void cluster_end_nodes(struct real_cluster *cluster)
{
    if (cluster->backend->nodes->await_exits)
        cluster->backend->nodes->await_exits(cluster);
    if (cluster->owned)
        cluster->owned->end(cluster);
}
