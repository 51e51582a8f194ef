/* Plays kill, pause, resume and restart for one process of a node.
 *
 * The rest of the node may still vote, lead and serve. It therefore stays alive, and the fault
 * degrades the period as a disk fault does. The record of the fault holds the nodes on which it is
 * active. Killing a child process without `for` is no lasting fault, because its supervisor has to
 * replace it. The node then counts as restarting until it responds. */
#include <errno.h>
#include <string.h>

#include "chaos/nemesis/step/play.h"

static bool ends(const struct experiment_step *step, const struct experiment_step *fault)
{
    if (step->process[0] && strcmp(step->process, fault->process) != 0)
        return false;
    return step_can_lose_data(step) || step_can_end(step->action, fault->action);
}

size_t nemesis_release_processes(struct nemesis *nemesis, size_t node,
                                 const struct experiment_step *step)
{
    size_t before = nemesis->process_faults;
    for (size_t i = 0; nemesis->process_faults && i < nemesis->played; i++) {
        struct nemesis_record *record = &nemesis->records[i];
        if (!node_set_has(record->held, node) || (step && !ends(step, record->step)))
            continue;
        record->held &= ~node_set_of(node);
        nemesis->process_faults--;
    }
    return before - nemesis->process_faults;
}

static bool is_killed(const struct nemesis *nemesis, size_t node, const char *process)
{
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        if (node_set_has(record->held, node) && record->step->action == EXPERIMENT_KILL &&
            strcmp(record->step->process, process) == 0)
            return true;
    }
    return false;
}

/* As with a whole node, a restart first kills a process that no step has killed. */
[[nodiscard]]
static int send_signal(const struct play *play, size_t node, struct text *evidence,
                       struct error *error)
{
    const struct nemesis *nemesis = play->nemesis;
    const struct experiment_step *step = play->step;
    if (step->action == EXPERIMENT_RESTART && !is_killed(nemesis, node, step->process)) {
        int result = nemesis->cluster->signal_process(nemesis->context, node, EXPERIMENT_KILL,
                                                      step->process, evidence, error);
        if (result != 0)
            return result;
    }
    return nemesis->cluster->signal_process(nemesis->context, node, step->action, step->process,
                                            evidence, error);
}

/* A restart is proved later, when the node responds. */
[[nodiscard]]
static int note_signal(struct play *play, size_t node, bool killed_child, const char *evidence,
                       struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    const struct experiment_step *step = play->step;
    if (!nemesis_release_processes(nemesis, node, step) && step->action == EXPERIMENT_RESUME)
        return error_set(error, -EINVAL, "%s is not paused on %s, so it can't be resumed",
                         step->process, play->view.nodes[node]);
    if (killed_child)
        nemesis->nodes[node].child_killed_ns = nemesis_now(nemesis);
    if (step_lasts(step) && (step->for_ns || !killed_child)) {
        play->record->held |= node_set_of(node);
        nemesis->process_faults++;
    } else if (step_can_lose_data(step)) {
        size_t earlier = nemesis->nodes[node].process_record;
        if (node_set_has(nemesis->state.restarting, node) &&
            nemesis->records[earlier].proof == NEMESIS_PENDING)
            nemesis_set_proof(nemesis, earlier, NEMESIS_PROVED, "its processes were started");
        nemesis->nodes[node].process_record = play->index;
        nemesis->state.alive &= ~node_set_of(node);
        nemesis->state.restarting |= node_set_of(node);
    }
    if (step_starts_nodes(step->action))
        play->record->proof = NEMESIS_PENDING;
    else
        nemesis_add_evidence(nemesis, play->index, NEMESIS_PROVED, evidence);
    return 0;
}

/* Returns CLUSTER_CHILD_MISSING if only a restart of the node can bring the process back. */
[[nodiscard]]
static int play_on_node(struct play *play, size_t node, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    uint64_t requested_ns = nemesis_now(nemesis);
    bool runs = node_set_has(play->view.running, node);
    if (!runs && step_starts_nodes(play->step->action))
        return CLUSTER_CHILD_MISSING;
    if (!runs && play->record->is_automatic)
        return 0; /* The process continues when its node does. */
    if (!runs)
        return error_set(error, -EINVAL, "%s is not running, so its process can't be %s",
                         play->view.nodes[node],
                         step_type_of(play->step->action)->signal.participle);
    struct text evidence = {0};
    int result = send_signal(play, node, &evidence, error);
    if (result == 0 || result == CLUSTER_CHILD_KILLED)
        result = note_signal(play, node, result != 0, text_get(&evidence), error);
    text_free(&evidence);
    if (result != 0)
        return result;
    /* The kill is a fault even if the process is replaced at once. */
    if (step_can_lose_data(play->step)) {
        nemesis->state.incomplete |= node_set_of(node);
        periods_change(&nemesis->periods, requested_ns, &nemesis->state);
    }
    return 0;
}

/* The step is one change, although it reaches its nodes one after another. Otherwise the moments
 * in which the first nodes serve again would count as a part of the fault. */
int nemesis_signal_process(struct play *play, node_set *whole, struct error *error)
{
    struct nemesis *nemesis = play->nemesis;
    node_set nodes = play->record->nodes & ~play->record->already_down;
    uint64_t requested_ns = nemesis_now(nemesis);
    int result = 0;
    *whole = 0;
    if (!nemesis->cluster->signal_process)
        return error_set(error, -EOPNOTSUPP, "this cluster can't signal one process of a node");
    for (size_t i = 0; result >= 0 && i < play->view.count; i++) {
        result = node_set_has(nodes, i) ? play_on_node(play, i, error) : 0;
        node_set_put(whole, i, result == CLUSTER_CHILD_MISSING);
    }
    if (nodes & ~*whole)
        nemesis_state_changed(
            nemesis, play->step->action == EXPERIMENT_RESUME ? requested_ns : nemesis_now(nemesis));
    if (result < 0)
        return result;
    text_append(&play->description, " (process %s%s)", play->step->process,
                *whole ? ", with its whole node" : "");
    return 0;
}

node_set nemesis_find_incomplete_nodes(const struct nemesis *nemesis)
{
    node_set nodes = 0;
    for (size_t i = 0; nemesis->process_faults && i < nemesis->played; i++)
        nodes |= nemesis->records[i].held;
    return nodes;
}
