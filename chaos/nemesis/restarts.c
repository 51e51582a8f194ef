/* Applies the restart policy to nodes that have exited by themselves.
 *
 * Such a restart belongs to the system under test and is not a fault, so the node still has to
 * serve. It may exit any number of times during a fault. Without one, it must stop exiting within
 * the policy's time limit, and the run is extended until it is clear whether it has. */
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/monotonic.h"

#define STABLE_MARGIN_NS NS_PER_S
#define NEXT_ATTEMPT_NS (500 * NS_PER_MS)

/* The end of the run heals the network, but does not bring back nodes that steps have stopped. */
static bool lacks_majority(const struct periods_state *state)
{
    node_set remaining = state->alive | state->restarting;
    for (size_t i = 0; i < state->count; i++)
        remaining |= state->exit[i] != CHECK_EXIT_NONE ? node_set_of(i) : 0;
    return check_side_of_group(remaining, state->membership, state->count) == CHECK_SIDE_MINORITY;
}

static bool has_fault(const struct nemesis *nemesis)
{
    const struct check_period *period = &nemesis->periods.items[nemesis->periods.count - 1];
    return !nemesis->finished && period->faulty && !period->only_restarting;
}

/* Returns how long the node had been running when it exited at this time. */
static uint64_t uptime_ns(const struct nemesis *nemesis, const struct nemesis_node *node,
                          uint64_t exit_ns)
{
    uint64_t since_ns = node->signalled_ns ? node->signalled_ns : nemesis->setup.start_ns;
    since_ns = node->restart_ns > since_ns ? node->restart_ns : since_ns;
    return exit_ns > since_ns ? exit_ns - since_ns : 0;
}

/* Returns whether the user has restarted the node while another step kept a dependency down. This
 * goes by the times in the timeline, because steps that are due together may be played apart. */
static bool must_start_alone(const struct nemesis *nemesis, size_t node, node_set dependencies)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    size_t index = nemesis->nodes[node].process_record;
    node_set stopped = 0;
    if (index >= nemesis->played ||
        !stack_is_restart_scripted(experiment, nemesis->records[index].step))
        return false;
    uint64_t at_ns = nemesis->records[index].step->at_ns;
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct experiment_step *step = nemesis->records[i].step;
        if (step_type_of(step->action)->family != STEP_PROCESS || step->process[0] ||
            (i > index && step->at_ns > at_ns))
            continue;
        if (step_ends_fault(step) || (step->for_ns && step->at_ns + step->for_ns <= at_ns))
            stopped &= ~nemesis->records[i].nodes;
        else
            stopped |= nemesis->records[i].nodes;
    }
    return (stopped & stack_add_dependencies(experiment, dependencies)) != 0;
}

/* A service without a restart policy needs its dependencies in order to start. If a fault has got
 * in the way, the operator would start it again, so only an exit without one is a crash. */
static bool was_start_disturbed(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    const struct nemesis_node *node = &nemesis->nodes[exit->node];
    node_set dependencies = stack_find_restart_dependencies(nemesis->setup.experiment, exit->node);
    uint64_t since_ns = exit->at_ns - uptime_ns(nemesis, node, exit->at_ns);
    if (!dependencies || !node_set_has(nemesis->state.restarting, exit->node) ||
        exit->node_survives || exit->status < 0 || exit->status > 128 || node->is_damaged ||
        must_start_alone(nemesis, exit->node, dependencies))
        return false;
    for (size_t i = nemesis->periods.count; i-- > 0;) {
        const struct check_period *period = &nemesis->periods.items[i];
        bool is_open = i + 1 == nemesis->periods.count && !nemesis->finished;
        if (!is_open && period->end_ns <= since_ns)
            break;
        if (period->partitioned || period->degraded || (dependencies & ~period->alive))
            return true;
    }
    return false;
}

/* Compose has no timer, so a periodic task does its work, sleeps, and lets the policy repeat it. */
static bool is_periodic_task(const struct nemesis *nemesis, const struct cluster_exit *exit,
                             uint64_t up_ns)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    return cluster->is_stack && exit->status == 0 && up_ns >= NS_PER_S &&
           !cluster->launches[exit->node].settings.ports;
}

/* Returns how long the next process may run before it fails in the same way. If a fault has caused
 * the exit, the time that the node had run before that fault says nothing about it. */
static uint64_t find_time_to_fail_ns(const struct nemesis *nemesis, const struct cluster_exit *exit,
                                     uint64_t up_ns)
{
    const struct check_period *first = nemesis->periods.items;
    const struct check_period *period = first + nemesis->periods.count - 1;
    if (!has_fault(nemesis))
        return up_ns;
    while (period > first && period[-1].faulty)
        period--;
    bool ran_before_fault =
        exit->at_ns - up_ns < period->begin_ns && period->begin_ns <= exit->at_ns;
    return ran_before_fault ? exit->at_ns - period->begin_ns : up_ns;
}

enum nemesis_restart nemesis_apply_policy(struct nemesis *nemesis, const struct cluster_exit *exit)
{
    const struct restart_policy *policy =
        experiment_restart_of(&nemesis->setup.experiment->cluster, exit->node);
    struct nemesis_node *node = &nemesis->nodes[exit->node];
    if (was_start_disturbed(nemesis, exit)) {
        node->restart_ns = exit->at_ns + NEXT_ATTEMPT_NS;
        nemesis->cluster->plan_restart(nemesis->context, exit->node, node->restart_ns);
        return RESTART_PLANNED;
    }
    if (exit->node_survives || !restart_policy_applies(policy, exit->status) ||
        (node->is_damaged && !nemesis->setup.keeps_restarting) ||
        nemesis->state.membership[exit->node] == CHECK_NO_MEMBER)
        return RESTART_NONE;
    uint64_t up_ns = uptime_ns(nemesis, node, exit->at_ns);
    bool was_stable = up_ns > policy->within_ns || is_periodic_task(nemesis, exit, up_ns);
    if (!restart_policy_attempt(policy, up_ns, &node->restarts))
        return RESTART_GIVEN_UP;
    node->restart_ns = exit->at_ns + node->restarts.delay_ns;
    if (was_stable || !node->loop_ns || lacks_majority(&nemesis->state))
        node->loop_ns = node->restart_ns;
    if (exit->at_ns > node->loop_ns + policy->within_ns && !nemesis->setup.keeps_restarting)
        return RESTART_GIVEN_UP;
    uint64_t fail_ns = was_stable ? 0 : find_time_to_fail_ns(nemesis, exit, up_ns);
    node->stable_ns = node->restart_ns + fail_ns + fail_ns / 2 + STABLE_MARGIN_NS;
    nemesis->cluster->plan_restart(nemesis->context, exit->node, node->restart_ns);
    return RESTART_PLANNED;
}

void nemesis_follow_policy(struct nemesis *nemesis, size_t node)
{
    struct periods_state *state = &nemesis->state;
    if (has_fault(nemesis))
        nemesis->nodes[node].loop_ns = 0;
    if (state->exit[node] == CHECK_EXIT_NONE || nemesis->nodes[node].unconfirmed ||
        nemesis->cluster->state(nemesis->context, node) != CLUSTER_RUNNING ||
        nemesis_now(nemesis) < nemesis->nodes[node].restart_ns)
        return;
    state->exit[node] = nemesis_responds(nemesis, node) ? CHECK_EXIT_NONE : CHECK_EXIT_RESTARTS;
    state->alive |= node_set_of(node) & ~state->restarting;
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
}

int nemesis_supervise(struct nemesis *nemesis, uint64_t wait_ns, struct error *error)
{
    int code = nemesis->cluster->wait(nemesis->context, nemesis_now(nemesis) + wait_ns, error);
    if (code < 0)
        return code;
    nemesis_note_exits(nemesis);
    for (size_t i = 0; !nemesis->finished && i < nemesis->state.count; i++)
        nemesis_follow_policy(nemesis, i);
    return 0;
}

static bool may_be_looping(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (nemesis_now(nemesis) < nemesis->nodes[i].stable_ns &&
            nemesis->cluster->state(nemesis->context, i) == CLUSTER_RUNNING)
            return !lacks_majority(&nemesis->state);
    return false;
}

/* The time limit ends the wait for nodes that take turns, each after a long enough uptime. */
int nemesis_await_stable_nodes(struct nemesis *nemesis, struct error *error)
{
    uint64_t longest_ns = experiment_longest_restart_ns(&nemesis->setup.experiment->cluster);
    uint64_t until_ns = nemesis_now(nemesis) + 3 * longest_ns + STABLE_MARGIN_NS;
    int code = 0;
    while (code == 0 && may_be_looping(nemesis) && nemesis_now(nemesis) < until_ns)
        code = nemesis_supervise(nemesis, NEMESIS_TICK_NS, error);
    return code;
}
