/* The simulator's implementation of the nemesis's cluster interface (chaos/nemesis/cluster.h). */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/sim/rules.h"
#include "chaos/sim/world.h"

enum { STOP_CHECK_EVENTS = 1024 }; /* the number of events between checks of setup->stop */

int sim_play(struct sim_world *world, uint64_t until_ns, const bool *done, struct error *error)
{
    const atomic_bool *stop = world->setup->stop;
    for (unsigned i = 0; !(done && *done) && sim_events_step(&world->events, until_ns); i++) {
        if (i % STOP_CHECK_EVENTS == 0 && stop && atomic_load_explicit(stop, memory_order_relaxed))
            return error_set(error, -ECANCELED, "interrupted");
    }
    return 0;
}

static uint64_t now(void *context)
{
    return sim_now(context);
}

/* Advances virtual time. An election or a new term ends the wait early (see has_news), but only
 * after all events of that instant. A replay that plays a step at that instant then finds the same
 * state. */
[[nodiscard]]
static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    struct sim_world *world = context;
    int code = sim_play(world, until_ns, &world->has_news, error);
    if (code == 0 && world->has_news)
        code = sim_play(world, sim_now(world), NULL, error);
    world->has_news = false;
    return code;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static bool awaits_restart(const struct sim_node *node)
{
    return node->restart.due_ns != SIM_NEVER;
}

static void plan_restart(void *context, size_t node, uint64_t at_ns)
{
    struct sim_world *world = context;
    world->nodes[node].turns = 0;
    sim_timer_set(&world->nodes[node].restart, at_ns > sim_now(world) ? at_ns : sim_now(world));
}

static enum cluster_node_state state(void *context, size_t node)
{
    static const enum cluster_node_state states[] = {
        [SIM_DOWN] = CLUSTER_DOWN, [SIM_RUNNING] = CLUSTER_RUNNING, [SIM_PAUSED] = CLUSTER_PAUSED};
    const struct sim_world *world = context;
    return awaits_restart(&world->nodes[node]) ? CLUSTER_RUNNING : states[world->nodes[node].state];
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    struct sim_world *world = context;
    const struct sim_node *target = &world->nodes[node];
    const char *line = world->experiment->cluster.leader_line;
    if (target->state != SIM_RUNNING || target->turns == 0)
        return false;
    if (line && strcmp(line, "role:leader") == 0) /* This is much faster than INFO. */
        return world->system->leads && world->system->leads(target->system, term);
    struct text info = {0};
    bool result = sim_node_report(&world->nodes[node], &info) &&
                  nemesis_info_leads(&world->experiment->cluster, &info, term);
    text_free(&info);
    return result;
}

static bool read_membership(void *context, size_t node, struct cluster_membership *membership)
{
    const struct sim_world *world = context;
    if (world->nodes[node].turns == 0)
        return false;
    struct sim_view view = world->system->view(world->nodes[node].system, sim_now(world));
    *membership =
        (struct cluster_membership){view.voters, view.learners, view.membership_index,
                                    view.commit_index, .snapshot_index = view.snapshot_index};
    return true;
}

static bool responds(void *context, size_t node)
{
    const struct sim_world *world = context;
    return world->setup->system ? sim_custom_responds(&world->nodes[node])
                                : world->nodes[node].turns > 0;
}

static void read_log(void *context, size_t node, struct text *lines)
{
    struct text *unread = &((struct sim_world *)context)->nodes[node].unread_log;
    text_append_bytes(lines, text_get(unread), unread->length);
    text_clear(unread);
}

static bool poll_exit(void *context, struct cluster_exit *exit)
{
    struct sim_world *world = context;
    for (size_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        if (!node->exited)
            continue;
        node->exited = false;
        *exit = (struct cluster_exit){.node = i, node->exited_ns, node->exit_status};
        snprintf(exit->message, sizeof(exit->message), "%s", node->failure);
        if (node->failure[0])
            snprintf(exit->what, sizeof(exit->what), "%s", node->failure);
        else
            snprintf(exit->what, sizeof(exit->what), "ended by itself, exit status %d",
                     exit->status);
        return true;
    }
    return false;
}

[[nodiscard]]
static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct sim_world *world = context;
    int code = 0;
    for (size_t i = 0; code == 0 && i < world->node_count; i++) {
        if (!node_set_has(nodes, i))
            continue;
        bool needs_process = step->action == EXPERIMENT_PAUSE || step->action == EXPERIMENT_STOP;
        if (needs_process && awaits_restart(&world->nodes[i]) &&
            (sim_node_start(&world->nodes[i], error) < 0 || world->nodes[i].state == SIM_DOWN))
            return error_set(error, -ECHILD, "%s could not be restarted",
                             world->experiment->cluster.nodes[i]);
        if (step->action == EXPERIMENT_PAUSE)
            sim_node_pause(&world->nodes[i]);
        else if (step->action == EXPERIMENT_RESUME)
            sim_node_resume(&world->nodes[i]);
        else if (step->action == EXPERIMENT_POWER_OFF)
            sim_node_power_off(&world->nodes[i], &step->disk);
        else if (step->action == EXPERIMENT_STOP)
            sim_node_stop(&world->nodes[i], step->within_ns);
        else
            sim_node_kill(&world->nodes[i]);
        const struct experiment_words *command =
            step->wipes ? &world->experiment->cluster.launches[i].joining : &step->command;
        if (step->wipes)
            sim_node_wipe(&world->nodes[i]);
        if (command->count)
            code = sim_node_set_command(&world->nodes[i], command, error);
        if (code == 0 && step->action == EXPERIMENT_RESTART)
            code = sim_node_start(&world->nodes[i], error);
    }
    return code;
}

[[nodiscard]]
static int confirm_stop(const struct sim_node *node, struct cluster_outcome *outcome)
{
    if (node->state != SIM_DOWN)
        return -EAGAIN;
    outcome->failed = node->exit_status < 0;
    text_append(&outcome->evidence, "%s %s after %llu ms",
                node->world->experiment->cluster.nodes[node->index],
                !outcome->failed   ? "ended"
                : node->failure[0] ? node->failure
                                   : "had not exited and was killed",
                (unsigned long long)((node->exited_ns - node->stop_began_ns) / NS_PER_MS));
    return 0;
}

[[nodiscard]]
static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    static const char *const evidence[] = {[SIM_DOWN] = "the simulated node is down",
                                           [SIM_RUNNING] = "the node is running again",
                                           [SIM_PAUSED] = "the simulated node is paused"};
    const struct sim_world *world = context;
    const struct sim_node *target = &world->nodes[node];
    (void)error;
    if (step->action == EXPERIMENT_STOP)
        return confirm_stop(target, outcome);
    if (step->action != EXPERIMENT_POWER_OFF) {
        text_append(&outcome->evidence, "%s", evidence[target->state]);
        return 0;
    }
    if (target->files->power != SIM_POWER_ON)
        return -EAGAIN;
    outcome->effect_ns = target->power_lost_ns;
    outcome->failed = target->lost.missed;
    text_append(&outcome->evidence, "%s ", world->experiment->cluster.nodes[node]);
    disk_effect_format(&target->lost, DISK_POWER_OFF, &outcome->evidence);
    return 0;
}

/* sim_check admits only the faults that last and that the model applies by itself. */
[[nodiscard]]
static int set_disk(void *context, size_t node, const struct disk_fault *fault,
                    struct text *evidence, struct error *error)
{
    const struct sim_world *world = context;
    struct disk_effect ignored;
    (void)evidence, (void)error;
    return disk_inject(world->nodes[node].files->model, fault, &ignored);
}

static uint64_t count_disk(void *context, size_t node)
{
    const struct sim_world *world = context;
    return world->nodes[node].files->model->counters.affected;
}

[[nodiscard]]
static int set_clock(void *context, size_t node, const struct clock_rule *rule, struct error *error)
{
    struct sim_world *world = context;
    (void)error;
    sim_node_set_clock(&world->nodes[node], rule);
    return 0;
}

static bool uses_clock(void *context, size_t node, const struct experiment_step *step, bool first,
                       struct text *evidence)
{
    const struct sim_world *world = context;
    (void)first;
    text_append(evidence, "the node's server uses the changed clock");
    return clock_rule_same(&world->nodes[node].clock.rule, &step->clock);
}

/* ---- the network ----------------------------------------------------------------------------- */

[[nodiscard]]
static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    return sim_rules_change(&((struct sim_world *)context)->network, change, error);
}

[[nodiscard]]
static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)error;
    return sim_rules_measure(&((struct sim_world *)context)->network, rule, evidence);
}

[[nodiscard]]
static int start_command(void *context, const struct experiment_step *step, size_t node,
                         const char *leader, struct error *error)
{
    const struct sim_world *world = context;
    (void)leader;
    if (!world->system->run_command)
        return error_set(error, -EOPNOTSUPP, "the simulator starts no programs: use sever run");
    if (node == CLUSTER_HOST || world->nodes[node].state != SIM_RUNNING)
        return error_set(error, -EINVAL, "a simulated command needs a running node");
    world->system->run_command(world->nodes[node].system, step->command.items[0]);
    return 0;
}

static int poll_command(void *context, const struct experiment_step *step, size_t node,
                        struct text *evidence)
{
    (void)context, (void)step, (void)node;
    text_append(evidence, "the command succeeded");
    return 0;
}

const struct cluster_operations sim_cluster_operations = {
    .now = now,
    .wait = wait_until,
    .state = state,
    .leads = leads,
    .responds = responds,
    .poll_exit = poll_exit,
    .read_log = read_log,
    .plan_restart = plan_restart,
    .change_network = change_network,
    .measure = measure,
    .set_clock = set_clock,
    .uses_clock = uses_clock,
    .set_disk = set_disk,
    .count_disk = count_disk,
    .signal = send_signal,
    .confirm = confirm,
    .start_command = start_command,
    .poll_command = poll_command,
    .membership = read_membership,
    .send_request = sim_request_send,
    .poll_request = sim_request_poll,
};
