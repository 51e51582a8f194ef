/* Plays the steps that signal the processes of nodes, and waits for their confirmation. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/step/play.h"

_Static_assert(STEP_DOWN == 1 << CLUSTER_DOWN && STEP_RUNNING == 1 << CLUSTER_RUNNING &&
                   STEP_PAUSED == 1 << CLUSTER_PAUSED,
               "enum step_states has one bit for each state of a node");

/* Signalling or starting a process takes long only if the machine is overloaded. */
static void note_slow_signal(struct nemesis *nemesis, uint64_t requested_ns)
{
    if (!nemesis->setup.cluster.signals_are_slow)
        nemesis_note_stall(nemesis, requested_ns);
}

/* Until a slow signal is confirmed, its node counts for its side but may have stopped. */
static bool is_stopping_slowly(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (!nemesis->nodes[i].unconfirmed)
            continue;
        enum experiment_action action =
            nemesis->records[nemesis->nodes[i].process_record].step->action;
        if (step_type_of(action)->signal.result == STEP_NODE_SHUTS_DOWN ||
            (step_stops_nodes(action) && nemesis->setup.cluster.signals_are_slow))
            return true;
    }
    return false;
}

/* Returns the step as the cluster has to see it. Only the named copy of a step has its seed. */
static const struct experiment_step *signalled_step(const struct nemesis_record *record)
{
    return record->step->disk.kind || record->step->disk.aim.during ? record->named : record->step;
}

/* Ends the node's restart, if one is in progress. The restart has had its effect, because the step
 * has met the new process. A pause only suspends the start, which goes on after the resume. */
static void interrupt_restart(struct nemesis *nemesis, size_t node,
                              const struct experiment_step *step)
{
    size_t restart = nemesis->nodes[node].previous_record;
    bool was_restarting = node_set_has(nemesis->state.restarting, node);
    nemesis->state.restarting &= ~node_set_of(node);
    if (step_type_of(step->action)->signal.result != STEP_NODE_CONTINUES)
        nemesis->nodes[node].was_starting = was_restarting && !nemesis->is_starting;
    if (was_restarting && step_starts_nodes(nemesis->records[restart].step->action) &&
        nemesis->records[restart].proof == NEMESIS_PENDING)
        nemesis_set_proof(nemesis, restart, NEMESIS_PROVED,
                          "the node was starting when the next fault came");
}

/* A fault that misses all its nodes has no effect. A scripted one has to reach each of them. */
static void note_miss(struct nemesis *nemesis, size_t index, size_t node)
{
    struct nemesis_record *record = &nemesis->records[index];
    struct text evidence = {0};
    record->already_down |= node_set_of(node);
    bool is_futile = !step_ends_fault(record->step) &&
                     (record->already_down == record->nodes ||
                      fault_policy_of(nemesis->setup.experiment)->needs_every_fault);
    text_append(&evidence, "%s had exited", nemesis->setup.experiment->cluster.nodes[node]);
    nemesis_add_evidence(nemesis, index, is_futile ? NEMESIS_UNPROVED : record->proof,
                         text_get(&evidence));
    text_free(&evidence);
}

/* The time of an allowed exit varies, so a replay may find a node down that the first run did not.
 * Returns the step's other nodes. The end of a kill still restarts all of them. */
static node_set skip_exited_nodes(const struct play *play)
{
    struct nemesis *nemesis = play->nemesis;
    const struct step_type *type = step_type_of(play->step->action);
    if (fault_policy_of(nemesis->setup.experiment)->needs_every_fault ||
        type->on_failure != STEP_TOLERATED || type->signal.accepts & STEP_DOWN ||
        signalled_step(play->record)->disk.aim.during)
        return play->record->nodes;
    for (size_t i = 0; i < play->view.count; i++) {
        if (!node_set_has(play->record->nodes & ~play->view.running & ~play->view.paused, i) ||
            (nemesis->state.exit[i] != CHECK_EXIT_DISK &&
             nemesis->state.exit[i] != CHECK_EXIT_SHUTDOWN))
            continue;
        note_miss(nemesis, play->index, i);
        if (!step_can_lose_data(play->step) || play->step->process[0] || !play->step->for_ns)
            continue;
        nemesis->nodes[i].process_record = play->index;
        nemesis->nodes[i].signalled_ns = nemesis_now(nemesis);
        nemesis->state.exit[i] = CHECK_EXIT_NONE;
        nemesis_state_changed(nemesis, nemesis_now(nemesis));
    }
    return play->record->nodes & ~play->record->already_down;
}

int nemesis_send_signal(struct play *play, struct error *error)
{
    static const char *const states[] = {"down", "running", "paused"};
    struct nemesis *nemesis = play->nemesis;
    enum experiment_action action = play->step->action;
    node_set nodes = skip_exited_nodes(play);
    int code = play->step->process[0] ? nemesis_signal_process(play, &nodes, error) : 0;
    if (code < 0 || !nodes)
        return code;
    for (size_t i = 0; i < play->view.count; i++) {
        enum cluster_node_state state = nemesis->cluster->state(nemesis->context, i);
        struct nemesis_node *node = &nemesis->nodes[i];
        if (!node_set_has(nodes, i))
            continue;
        if (!(step_type_of(action)->signal.accepts & 1U << state) && !play->step->disk.aim.during)
            return error_set(error, -EINVAL, "%s is %s, so it can't be %s", play->view.nodes[i],
                             states[state], step_type_of(action)->signal.participle);
        node->previous_record = node->process_record;
        if (!signalled_step(play->record)->disk.aim.during)
            interrupt_restart(nemesis, i, play->step);
        node->process_record = play->index;
        node->unconfirmed = true;
        if (step_starts_nodes(action)) {
            node->restart_ns = node->stable_ns = 0;
            node->restarts.attempts = 0;
        }
        node->had_disk_error_at_signal = node->had_disk_error;
        node->had_disk_error &= !step_starts_nodes(action);
        node->signalled_ns = nemesis_now(nemesis);
    }
    if (signalled_step(play->record)->disk.aim.during) {
        nemesis_begin_aim(play);
        return 0;
    }
    nemesis->state.changing = is_stopping_slowly(nemesis);
    if (step_starts_nodes(action) && nemesis->setup.cluster.signals_are_slow) {
        /* A pod is down from now until the kubelet starts it, which can take minutes. */
        nemesis->state.alive &= ~nodes;
        nemesis_state_changed(nemesis, nemesis_now(nemesis));
    } else if (nemesis->state.changing) {
        periods_change(&nemesis->periods, nemesis_now(nemesis), &nemesis->state);
    }
    uint64_t requested_ns = nemesis_now(nemesis);
    code = nemesis->cluster->signal(nemesis->context, signalled_step(play->record), nodes, error);
    note_slow_signal(nemesis, requested_ns);
    return code;
}

/* The user's own command may be about data, but not if the nodes store nothing at all. */
static bool expects_data(const struct experiment *experiment, bool is_stateless)
{
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct expectation_type *type = expectation_type_of(experiment->expectations[i].kind);
        if (type->concerns_data == EXPECTATION_YES &&
            (!is_stateless || type->input == INPUT_VALUES))
            return true;
    }
    return false;
}

/* A step that has a moment of its own keeps it. So does one beside another fault, which may prevent
 * all writes, and would last longer. */
bool nemesis_awaits_data(const struct nemesis *nemesis, const struct nemesis_record *record,
                         node_set nodes)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    const struct experiment_step *step = record->step;
    if (step->disk.kind != DISK_POWER_OFF || !nemesis->cluster->awaits_data || record->owned_step ||
        step->disk.aim.during || step_has_trigger(step) || nemesis->is_starting ||
        nemesis->periods.items[nemesis->periods.count - 1].faulty)
        return false;
    return experiment_workload_has_clients(&experiment->workload) &&
           expects_data(experiment, true) && nemesis->cluster->awaits_data(nemesis->context, nodes);
}

/* A plain restart only ends faults. A change of address is a fault, in which the node is down. */
static void note_move(struct nemesis *nemesis, size_t node, uint64_t end_ns)
{
    uint64_t *signalled_ns = &nemesis->nodes[node].signalled_ns;
    nemesis->state.alive &= ~node_set_of(node);
    nemesis_state_changed(nemesis, *signalled_ns);
    *signalled_ns = end_ns > *signalled_ns ? end_ns : *signalled_ns + 1;
}

/* The evidence of a step lists that of each of its nodes. */
static void note_outcome(struct nemesis *nemesis, size_t node, struct cluster_outcome *outcome)
{
    size_t index = nemesis->nodes[node].process_record;
    struct nemesis_record *record = &nemesis->records[index];
    enum experiment_action action = record->step->action;
    uint64_t effect_ns = outcome->effect_ns ? outcome->effect_ns : nemesis_now(nemesis);
    record->effect_ns = effect_ns > record->effect_ns ? effect_ns : record->effect_ns;
    assert(nemesis->nodes[node].unconfirmed && node_set_has(record->nodes, node));
    if (signalled_step(record)->disk.aim.during)
        interrupt_restart(nemesis, node, record->step);
    nemesis->nodes[node].unconfirmed = false;
    nemesis_release_processes(nemesis, node, record->step->process[0] ? NULL : record->step);
    if (record->step->changes_address)
        note_move(nemesis, node, effect_ns);
    bool continues = step_type_of(action)->signal.result == STEP_NODE_CONTINUES;
    bool starts = step_starts_nodes(action) || (continues && nemesis->nodes[node].was_starting);
    nemesis->nodes[node].is_paused =
        nemesis->cluster->state(nemesis->context, node) == CLUSTER_PAUSED;
    if (step_starts_nodes(action))
        quorum_loss_note_start(&nemesis->nodes[node].quorum);
    node_set_put(&nemesis->state.alive, node, continues && !starts);
    node_set_put(&nemesis->state.restarting, node, starts);
    node_set_put(&nemesis->state.stopped, node,
                 step_type_of(action)->signal.result == STEP_NODE_SHUTS_DOWN);
    nemesis->state.exit[node] = CHECK_EXIT_NONE;
    nemesis->state.changing = is_stopping_slowly(nemesis);
    if (outcome->earliest_ns > nemesis->nodes[node].signalled_ns)
        nemesis->nodes[node].signalled_ns = outcome->earliest_ns;
    /* The containers of one step share one period of change, which ends with the last of them. */
    if (!nemesis->state.changing || !nemesis->setup.cluster.signals_are_slow)
        nemesis_state_changed(
            nemesis, step_stops_nodes(action) ? effect_ns : nemesis->nodes[node].signalled_ns);
    if (step_starts_nodes(action)) {
        record->proof = record->proof == NEMESIS_UNPROVED ? NEMESIS_UNPROVED : NEMESIS_PENDING;
        if (record->step->changes_address)
            nemesis_add_evidence(nemesis, index, record->proof, text_get(&outcome->evidence));
        return;
    }
    if (record->already_down == record->nodes && !record->step->disk.kind) {
        text_append(&outcome->evidence, "; the node was already down");
        outcome->failed = true;
    }
    bool has_missed = !nemesis_describe_aim(record, node, &outcome->evidence) ||
                      record->proof == NEMESIS_UNPROVED;
    bool failed = has_missed || outcome->failed;
    nemesis_note_effect(nemesis, node, text_get(&outcome->evidence));
    record->awaits_load |=
        failed && record->step->disk.kind == DISK_POWER_OFF &&
        !expects_data(nemesis->setup.experiment, outcome->is_stateless && !has_missed);
    nemesis_add_evidence(nemesis, index,
                         record->awaits_load ? NEMESIS_PENDING
                         : failed            ? NEMESIS_UNPROVED
                                             : NEMESIS_PROVED,
                         text_get(&outcome->evidence));
}

static bool met_outage(const struct nemesis *nemesis, const struct history *history,
                       const struct check_command *command, size_t node, uint64_t begin_ns)
{
    uint64_t end_ns = UINT64_MAX;
    for (size_t i = nemesis->periods.count;
         i-- > 0 && nemesis->periods.items[i].begin_ns > begin_ns;)
        if (node_set_has(nemesis->periods.items[i].alive, node))
            end_ns = nemesis->periods.items[i].begin_ns;
    for (size_t i = 0; command && i < command->traffic_count; i++)
        if (command->traffic_ns[i] >= begin_ns && command->traffic_ns[i] < end_ns)
            return true;
    for (size_t i = 0; i < history->count && history->operations[i].invoke_ns < end_ns; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->settled_ns > begin_ns &&
            (!history_is_answered(operation) ||
             strcmp(operation->node, nemesis->setup.experiment->cluster.nodes[node]) == 0 ||
             node_set_has(nemesis->setup.experiment->cluster.clientless, node)))
            return true;
    }
    return false;
}

void nemesis_prove_outages(struct nemesis *nemesis, const struct history *history,
                           const struct check_command *command)
{
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        for (size_t node = 0; record->awaits_load && node < nemesis->state.count; node++)
            if (record->proof == NEMESIS_PENDING && node_set_has(record->nodes, node) &&
                met_outage(nemesis, history, command, node, record->effect_ns))
                nemesis_set_proof(nemesis, i, NEMESIS_PROVED,
                                  "the load met the outage, in which no file could lose data");
    }
}

/* Injects the fault of a step that waits for a disk operation, or returns -EAGAIN. */
[[nodiscard]]
static int inject_aimed(struct nemesis *nemesis, size_t index, struct error *error)
{
    struct nemesis_record *record = &nemesis->records[index];
    if (!nemesis_follow_aim(nemesis, record))
        return -EAGAIN;
    if (!step_stops_nodes(record->step->action))
        return nemesis_change_disks(nemesis, index, error);
    nemesis_note_exits(nemesis);
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (nemesis->cluster->state(nemesis->context, i) == CLUSTER_DOWN)
            record->already_down |= record->nodes & node_set_of(i);
    return nemesis->cluster->signal(nemesis->context, record->named, record->nodes, error);
}

static bool has_excused_exit(const struct nemesis *nemesis, size_t node, uint64_t since_ns)
{
    for (size_t i = nemesis->exit_count; i-- > 0;)
        if (nemesis->exits[i].node == node)
            return nemesis->exits[i].excused && nemesis->exits[i].at_ns >= since_ns;
    return false;
}

/* The exit is that of the old process, whose disk errors a restart has already forgotten. */
static void note_exit_before_signal(struct nemesis *nemesis, struct nemesis_node *node)
{
    bool had_disk_error = node->had_disk_error;
    node->had_disk_error |= node->had_disk_error_at_signal;
    nemesis_note_exits(nemesis);
    node->had_disk_error &= had_disk_error;
}

/* A node may exit while a signal is on its way. If that exit is allowed, the run goes on. */
[[nodiscard]]
static int confirm_node(struct nemesis *nemesis, size_t index, size_t node, struct error *error)
{
    struct nemesis_record *record = &nemesis->records[index];
    const struct experiment_step *step = signalled_step(record);
    struct cluster_outcome outcome = {0};
    uint64_t requested_ns = nemesis_now(nemesis);
    int code = nemesis->cluster->confirm(nemesis->context, step, node, &outcome, error);
    if (code == -ECHILD)
        note_exit_before_signal(nemesis, &nemesis->nodes[node]);
    bool has_exited = has_excused_exit(nemesis, node, nemesis->nodes[node].signalled_ns);
    if (has_exited && code == -ECHILD && step_can_lose_data(step)) {
        if (!(step_type_of(step->action)->signal.accepts & STEP_DOWN))
            note_miss(nemesis, index, node);
        code = nemesis->cluster->confirm(nemesis->context, step, node, &outcome, error);
    }
    if (step_starts_nodes(step->action))
        note_slow_signal(nemesis, requested_ns);
    /* The restart policy may have replaced the process that was to be paused or resumed. */
    if (has_exited && !step_can_lose_data(step) && code != -EAGAIN &&
        nemesis->cluster->state(nemesis->context, node) != CLUSTER_PAUSED) {
        nemesis->nodes[node].unconfirmed = false;
        nemesis->state.changing = is_stopping_slowly(nemesis);
        nemesis_state_changed(nemesis, nemesis_now(nemesis));
        note_miss(nemesis, index, node);
        code = 0;
    } else if (code == 0) {
        note_outcome(nemesis, node, &outcome);
    }
    text_free(&outcome.evidence);
    return code;
}

int nemesis_confirm(struct nemesis *nemesis, size_t record, struct error *error)
{
    const struct step_player *player = nemesis_player_of(nemesis->records[record].step->action);
    if (player->confirm && !nemesis->records[record].is_skipped)
        return player->confirm(nemesis, record);
    int result = nemesis->records[record].aim_end_ns ? inject_aimed(nemesis, record, error) : 0;
    if (result < 0)
        return result;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (!nemesis->nodes[i].unconfirmed || nemesis->nodes[i].process_record != record)
            continue;
        int code = confirm_node(nemesis, record, i, error);
        if (code < 0 && code != -EAGAIN)
            return code;
        result = code < 0 ? code : result;
    }
    return result;
}

/* A member that forgot its votes and its log would break any protocol. Shrinking may have dropped
 * the node's removal, so in a replay such a step only has no effect. */
[[nodiscard]]
static int wipe(struct play *play, struct error *error)
{
    for (size_t i = 0; i < play->view.count; i++) {
        if (!node_set_has(play->record->nodes, i) ||
            play->nemesis->state.membership[i] == CHECK_NO_MEMBER)
            continue;
        if (fault_policy_of(play->nemesis->setup.experiment)->needs_every_fault)
            return error_set(error, -EINVAL,
                             "%s may still be a member, so it can't be wiped: remove it first",
                             play->view.nodes[i]);
        nemesis_set_proof(play->nemesis, play->index, NEMESIS_UNPROVED, "a member is never wiped");
        return 0;
    }
    return nemesis_send_signal(play, error);
}

[[nodiscard]]
static int restart(struct play *play, struct error *error)
{
    if (play->step->changes_address)
        text_append(&play->description, " at a new address");
    if (play->step->command.count)
        text_append(&play->description, " with a new command");
    if (!play->step->wipes)
        return nemesis_send_signal(play, error);
    text_append(&play->description, " with an empty directory");
    return wipe(play, error);
}

static bool is_supported(const struct nemesis *nemesis)
{
    return nemesis->cluster->signal != NULL;
}

static bool find_fault(const struct nemesis *nemesis, size_t node, size_t *record)
{
    *record = nemesis->nodes[node].process_record;
    if (!nemesis->nodes[node].signalled_ns)
        return false; /* It may be down because it has not been launched yet. */
    return nemesis->cluster->state(nemesis->context, node) != CLUSTER_RUNNING &&
           nemesis->state.exit[node] == CHECK_EXIT_NONE;
}

static bool find_pause(const struct nemesis *nemesis, size_t node, size_t *record)
{
    return find_fault(nemesis, node, record) &&
           nemesis->cluster->state(nemesis->context, node) == CLUSTER_PAUSED;
}

const struct step_player step_player_kill = {.is_supported = is_supported,
                                             .play = nemesis_send_signal};
const struct step_player step_player_stop = {.is_supported = is_supported,
                                             .play = nemesis_send_signal};
const struct step_player step_player_pause = {.is_supported = is_supported,
                                              .play = nemesis_send_signal};
const struct step_player step_player_resume = {
    .is_supported = is_supported, .play = nemesis_send_signal, .find_fault = find_pause};
const struct step_player step_player_restart = {
    .is_supported = is_supported, .play = restart, .find_fault = find_fault};
