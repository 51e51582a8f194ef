/* This is Maelstrom's implementation of the cluster interface (chaos/nemesis/cluster.h).
 *
 * When a step kills, pauses or skews a node, the messages that reach the node count for the fault
 * in test->playing. The protocol has no leaders, and an exit ends the test. */
#include <errno.h>

#include "chaos/maelstrom/world.h"
#include "chaos/sim/rules.h"

static struct maelstrom *test_of(void *context)
{
    return context;
}

static uint64_t now(void *context)
{
    return test_of(context)->events.now_ns + 1;
}

static enum cluster_node_state state(void *context, size_t index)
{
    const struct maelstrom_node *node = &test_of(context)->nodes[index];
    if (node->state == MAELSTROM_DOWN)
        return CLUSTER_DOWN;
    return node->pauser ? CLUSTER_PAUSED : CLUSTER_RUNNING;
}

static bool responds(void *context, size_t node)
{
    return test_of(context)->nodes[node].state == MAELSTROM_UP;
}

[[nodiscard]]
static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    return sim_rules_change(&test_of(context)->network, change, error);
}

[[nodiscard]]
static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)error;
    return sim_rules_measure(&test_of(context)->network, rule, evidence);
}

[[nodiscard]]
static int set_clock(void *context, size_t node, const struct clock_rule *rule, struct error *error)
{
    struct maelstrom *test = test_of(context);
    (void)error;
    test->nodes[node].shifter = clock_rule_is_true(rule) ? NULL : test->playing;
    test->hooks.shift(test->hooks.context, node, rule);
    return 0;
}

/* The hook ends the test if the node does not read its clock. */
static bool uses_clock(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence)
{
    (void)node;
    (void)step;
    (void)first;
    text_append(evidence, "the node uses the changed clock");
    return !test_of(context)->results.crashed;
}

static void signal_node(struct maelstrom *test, size_t index, enum experiment_action action)
{
    struct maelstrom_node *node = &test->nodes[index];
    node->pauser = action == EXPERIMENT_PAUSE ? test->playing : NULL;
    if (action == EXPERIMENT_RESUME) {
        node->resumed_ns = test->events.now_ns;
        test->hooks.order(test->hooks.context, index, MAELSTROM_DO_RESUME);
    } else if (action == EXPERIMENT_PAUSE) {
        test->hooks.order(test->hooks.context, index, MAELSTROM_DO_PAUSE);
        maelstrom_clients_interrupt(test, index);
    } else if (node->state != MAELSTROM_DOWN) {
        node->killer = test->playing;
        node->state = MAELSTROM_DOWN;
        sim_timer_set(&node->timeout, SIM_NEVER);
        test->hooks.order(test->hooks.context, index, MAELSTROM_DO_KILL);
        maelstrom_clients_interrupt(test, index);
    }
    if (action == EXPERIMENT_RESTART)
        maelstrom_node_start(test, index);
}

[[nodiscard]]
static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    if (step->action == EXPERIMENT_STOP || step->command.count)
        return error_set(error, -EOPNOTSUPP, "this cluster does not support the step");
    for (size_t i = 0; i < test_of(context)->node_count; i++)
        if (node_set_has(nodes, i))
            signal_node(context, i, step->action);
    return 0;
}

/* The hook has waited for the signal to take effect. */
[[nodiscard]]
static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    static const char *const states[] = {"down", "running", "paused"};
    (void)step;
    (void)error;
    text_append(&outcome->evidence, "the node is %s", states[state(context, node)]);
    return 0;
}

const struct cluster_operations maelstrom_cluster_operations = {
    .now = now,
    .state = state,
    .responds = responds,
    .change_network = change_network,
    .measure = measure,
    .set_clock = set_clock,
    .uses_clock = uses_clock,
    .signal = send_signal,
    .confirm = confirm,
};
