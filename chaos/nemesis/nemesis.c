/* The nemesis's view of the cluster: proofs, periods, and nodes that end or come back.
 *
 * A run that passes although its faults did nothing is the worst possible result, so each step that
 * should do something has to prove it. The cluster supplies the evidence: traffic that a cut held
 * back, packets that a fault affected, a process that has stopped, or a node that responds again.
 *
 * Every change of the active faults begins a new period. A fault counts from the moment at which
 * the cluster confirms it, and ends at the moment at which its end is requested. A period therefore
 * never claims more of a fault than there was. */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/dependencies.h"
#include "chaos/nemesis/external.h"
#include "chaos/nemesis/random/generator.h"
#include "chaos/nemesis/spans.h"
#include "chaos/nemesis/suspects.h"
#include "chaos/nemesis/triggers.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define PROOF_INTERVAL_NS (200 * NS_PER_MS)
#define NODES_INTERVAL_NS NS_PER_S
#define EXIT_GRACE_NS NS_PER_S
#define STALL_NS (250 * NS_PER_MS)
enum { SHELL_SIGNAL_BASE = 128, SIGNAL_BROKEN_PIPE = 13 };

static void declare_votes(const struct experiment_cluster *cluster, uint8_t *membership)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        membership[i] = node_set_has(cluster->non_voters, i) ? CHECK_NON_VOTER : CHECK_MEMBER;
}

struct nemesis *nemesis_create(const struct nemesis_setup *setup)
{
    const struct experiment *experiment = setup->experiment;
    struct nemesis *nemesis = memory_allocate_zeroed(1, sizeof(*nemesis));
    nemesis->setup = *setup;
    nemesis->cluster = setup->cluster.operations;
    nemesis->context = setup->cluster.context;
    nemesis->origin_ns = setup->start_ns;
    nemesis->is_starting = experiment->startup_ns > 0;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (!experiment->steps[i].is_final)
            nemesis_enqueue(nemesis, (struct nemesis_record){.step = &experiment->steps[i]});
    nemesis->state.count = experiment->cluster.node_count;
    nemesis->recorded_names =
        memory_copy(experiment->cluster.nodes, nemesis->state.count, RULESET_NAME_MAX);
    nemesis->state.alive = node_set_all(nemesis->state.count);
    declare_votes(&experiment->cluster, nemesis->state.membership);
    nemesis_begin_membership(nemesis);
    nemesis_state_changed(nemesis, setup->start_ns);
    nemesis->triggers = triggers_create(nemesis);
    nemesis->generator = generator_create(nemesis);
    return nemesis;
}

void external_note_nodes(struct nemesis *nemesis)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    nemesis->state.alive |= node_set_all(cluster->node_count) & ~node_set_all(nemesis->state.count);
    size_t before = nemesis->state.count, count = cluster->node_count;
    bool cut[sizeof(nemesis->state.cut)] = {0}; /* The rows of the matrix change their length. */
    for (size_t from = 0; from < count && from < before; from++)
        for (size_t to = 0; to < count && to < before; to++)
            cut[from * count + to] = nemesis->state.cut[from * before + to];
    memcpy(nemesis->state.cut, cut, sizeof(cut));
    nemesis->state.alive &= node_set_all(count);
    nemesis->state.count = count;
    free(nemesis->recorded_names);
    nemesis->recorded_names = memory_copy(cluster->nodes, cluster->node_count, RULESET_NAME_MAX);
    declare_votes(cluster, nemesis->state.membership);
    nemesis_state_changed(nemesis, nemesis->cluster->now(nemesis->context));
}

void nemesis_free_record(struct nemesis_record *record)
{
    if (record->owned_step)
        experiment_free_step(record->owned_step);
    if (record->named)
        experiment_free_step(record->named);
    free(record->owned_step);
    free(record->named);
    free(record->description);
    free(record->output);
    free(record->evidence);
}

void nemesis_destroy(struct nemesis *nemesis)
{
    if (!nemesis)
        return;
    for (size_t i = 0; i < nemesis->record_count; i++)
        nemesis_free_record(&nemesis->records[i]);
    for (size_t i = 0; i < nemesis->rule_count; i++)
        cluster_rule_free(&nemesis->rules[i].rule);
    free(nemesis->generator);
    triggers_destroy(nemesis->triggers);
    free(nemesis->membership);
    free(nemesis->recorded_names);
    free(nemesis->records);
    free(nemesis->rules);
    free(nemesis->exits);
    periods_free(&nemesis->periods);
    free(nemesis);
}

const struct nemesis_record *nemesis_records(const struct nemesis *nemesis, size_t *count)
{
    *count = nemesis->record_count;
    return nemesis->records;
}

const struct nemesis_exit *nemesis_exits(const struct nemesis *nemesis, size_t *count)
{
    *count = nemesis->exit_count;
    return nemesis->exits;
}

void nemesis_amend_exit(struct nemesis *nemesis, size_t index, const char *text,
                        const char *message)
{
    char *what = nemesis->exits[index].what;
    snprintf(what + strlen(what), NEMESIS_EXIT_TEXT_MAX - strlen(what), "%s", text);
    snprintf(nemesis->exits[index].message, CHECK_MESSAGE_MAX, "%s", message);
}

const struct periods *nemesis_periods(const struct nemesis *nemesis)
{
    return &nemesis->periods;
}

void nemesis_set_proof(struct nemesis *nemesis, size_t index, enum nemesis_proof proof,
                       const char *evidence)
{
    assert(index < nemesis->played);
    const struct nemesis_events *events = &nemesis->setup.events;
    struct nemesis_record *record = &nemesis->records[index];
    bool is_new = record->proof != proof;
    record->proof = proof;
    if ((proof == NEMESIS_PROVED || proof == NEMESIS_VIOLATED) && is_new)
        record->proved_ns = nemesis_now(nemesis);
    free(record->evidence);
    record->evidence = memory_copy_text(evidence);
    if (is_new && record->done_ns && events->on_proof)
        events->on_proof(events->context, record);
}

void nemesis_note_effect(const struct nemesis *nemesis, size_t node, const char *evidence)
{
    if (nemesis->setup.events.on_effect)
        nemesis->setup.events.on_effect(nemesis->setup.events.context, node, evidence);
}

void nemesis_add_evidence(struct nemesis *nemesis, size_t index, enum nemesis_proof proof,
                          const char *evidence)
{
    const char *earlier = nemesis->records[index].evidence;
    struct text all = {0};
    if (earlier && strcmp(earlier, evidence) != 0)
        text_append(&all, "%s; ", earlier);
    text_append(&all, "%s", evidence);
    nemesis_set_proof(nemesis, index, proof, text_get(&all));
    text_free(&all);
}

/* A node can still complete its restart while an aimed fault waits for it. */
static size_t restart_record(const struct nemesis *nemesis, size_t index)
{
    const struct nemesis_node *node = &nemesis->nodes[index];
    return node->unconfirmed ? node->previous_record : node->process_record;
}

/* A node also restarts after one of its child processes was killed. That step stays proved. */
static void fail_restart(struct nemesis *nemesis, size_t node, const char *evidence)
{
    size_t record = restart_record(nemesis, node);
    enum experiment_action action = nemesis->records[record].step->action;
    if (step_starts_nodes(action) || step_replaces_pods(action))
        nemesis_set_proof(nemesis, record, NEMESIS_UNPROVED, evidence);
}

/* Few servers relay for each other, so a partial partition can leave a node on the majority side
 * without its quorum. */
static bool reaches_majority_indirectly(const struct nemesis *nemesis, size_t node)
{
    const struct periods_state *state = &nemesis->state;
    node_set neighbours = node_set_of(node);
    if (nemesis->side[node] != CHECK_SIDE_MAJORITY || state->membership[node] != CHECK_MEMBER)
        return false;
    for (size_t i = 0; i < state->count; i++) {
        bool is_cut = state->cut[node * state->count + i] || state->cut[i * state->count + node];
        if (!is_cut && node_set_has(state->alive | state->restarting, i))
            neighbours |= node_set_of(i);
    }
    return check_side_of_group(neighbours, state->membership, state->count) == CHECK_SIDE_MINORITY;
}

/* A paused node hears nothing from its peers, so it may wake up without a quorum. */
static bool lacks_quorum(const struct nemesis *nemesis, size_t node)
{
    bool misses_peers = nemesis->nodes[node].is_paused && nemesis->state.count > 1;
    return misses_peers || node_set_has(nemesis->minority, node) ||
           nemesis->side[node] == CHECK_SIDE_MINORITY || reaches_majority_indirectly(nemesis, node);
}

void nemesis_note_service(struct nemesis *nemesis, node_set served)
{
    for (; served; served &= served - 1)
        quorum_loss_note_service(&nemesis->nodes[node_set_first(served)].quorum,
                                 nemesis_now(nemesis));
}

void nemesis_state_changed(struct nemesis *nemesis, uint64_t at_ns)
{
    if (nemesis->finished)
        return;
    assert(!(nemesis->state.alive & nemesis->state.restarting));
    nemesis_derive_cuts(nemesis);
    nemesis->state.incomplete = nemesis_find_incomplete_nodes(nemesis);
    nemesis->state.faults += nemesis->membership && nemesis->membership->is_changing;
    /* A rollout is a fault throughout, but it does not stop the deadlines of a starting node. */
    nemesis->state.faults += nemesis->replacement_count && !nemesis->state.restarting;
    for (size_t i = 0; i < nemesis->state.count; i++)
        nemesis->state.faults +=
            nemesis->nodes[i].disk != DISK_HEALTHY || nemesis->nodes[i].is_slow;
    periods_change(&nemesis->periods, at_ns, &nemesis->state);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (nemesis->side[i] == CHECK_SIDE_MINORITY)
            nemesis->nodes[i].cut_off_ns = nemesis_now(nemesis);
        if (node_set_has(nemesis->minority, i))
            nemesis->nodes[i].minority_ns = nemesis_now(nemesis);
    }
    nemesis->minority =
        periods_find_minority(&nemesis->state, nemesis->state.alive & ~nemesis->state.incomplete);
    periods_state_sides(&nemesis->state, nemesis->side);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (nemesis->side[i] != CHECK_SIDE_MINORITY)
            nemesis->state.quit &= ~node_set_of(i);
        quorum_loss_update(&nemesis->nodes[i].quorum, lacks_quorum(nemesis, i), at_ns);
    }
}

/* ---- nodes that end by themselves ------------------------------------------------------------ */

static bool is_down_by_a_step(const struct check_period *period, size_t node)
{
    return !node_set_has(period->alive, node) && !node_set_has(period->restarting, node) &&
           period->exit[node] == CHECK_EXIT_NONE;
}

/* A node's own exit and the restart after it do not count, or each exit would excuse the next. */
static bool faults_differ(const struct check_period *a, const struct check_period *b)
{
    bool differ =
        a->degraded != b->degraded || a->partitioned != b->partitioned || a->cut_off != b->cut_off;
    for (size_t i = 0; i < RULESET_NODES_MAX; i++)
        differ |= a->side[i] != b->side[i] || a->membership[i] != b->membership[i] ||
                  is_down_by_a_step(a, i) != is_down_by_a_step(b, i);
    return differ;
}

/* Under random faults, a node can also lose its quorum because its peers are stopped or slow, or
 * because one new leader after another is killed. */
static bool was_disturbed(const struct nemesis *nemesis, uint64_t at_ns)
{
    const struct check_period *first = nemesis->periods.items;
    const struct check_period *period = first + nemesis->periods.count - 1;
    if (!fault_policy_of(nemesis->setup.experiment)->faults_overlap)
        return false;
    for (; period->undisturbed; period--) {
        if (period == first || period->begin_ns + EXIT_GRACE_NS < at_ns)
            return false;
        if (faults_differ(period - 1, period))
            break;
    }
    return true;
}

/* Shutting down can take a moment, and the fault may end first. */
static bool follows_closely(const struct cluster_exit *exit, uint64_t at_ns)
{
    return at_ns && exit->at_ns <= at_ns + EXIT_GRACE_NS;
}

static int find_shell_status(const struct cluster_exit *exit)
{
    return exit->signal ? SHELL_SIGNAL_BASE + exit->signal : exit->status;
}

static bool reports_no_quorum(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    int status = find_shell_status(exit);
    return status >= 0 && !exit->node_survives && !exit->has_segfaulted &&
           nemesis->setup.experiment->cluster.minority_exits[status];
}

static bool is_declared_shutdown(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    const struct nemesis_node *node = &nemesis->nodes[exit->node];
    bool has_reason = quorum_loss_explains_exit(&node->quorum, exit->at_ns) ||
                      follows_closely(exit, node->minority_ns);
    return has_reason && reports_no_quorum(nemesis, exit);
}

/* A fault that waits for writes may end long before a node has decided to shut down. A node can
 * also lose its quorum because the others are still reconnecting after the previous such fault. */
static bool follows_brief_fault(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    const struct quorum_loss *loss = &nemesis->nodes[exit->node].quorum;
    if (nemesis->writes.open_count)
        return true;
    return quorum_loss_explains_exit(loss, exit->at_ns) && loss->lost_ns < nemesis->writes.poll_ns;
}

/* A node without a majority may shut down, as may one that is not a member, but it may not crash.
 * Any program may fail when its peers die, so kills and pauses excuse only a declared status. */
static bool is_excused(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    const struct nemesis_node *node = &nemesis->nodes[exit->node];
    if (is_declared_shutdown(nemesis, exit))
        return true;
    bool in_minority = nemesis->side[exit->node] == CHECK_SIDE_MINORITY ||
                       !check_belongs(nemesis->state.membership[exit->node]) ||
                       follows_closely(exit, node->cut_off_ns);
    in_minority |= follows_brief_fault(nemesis, exit);
    in_minority |= reaches_majority_indirectly(nemesis, exit->node);
    if (exit->node_survives || !(in_minority || was_disturbed(nemesis, exit->at_ns)))
        return false;
    return reports_no_quorum(nemesis, exit) ||
           nemesis_excuses_status(&nemesis->setup.experiment->cluster, exit->node, exit->status);
}

/* A segmentation fault, a broken pipe, the crash of a child process and a failed start are never on
 * purpose. */
static bool may_be_shutdown(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    int status = find_shell_status(exit);
    if (exit->has_segfaulted || exit->node_survives || status < 0 ||
        status == SHELL_SIGNAL_BASE + SIGNAL_BROKEN_PIPE)
        return false;
    return !node_set_has(nemesis->state.restarting, exit->node);
}

/* A failed start is a crash however long a dependency has been away. So is any death by a signal
 * after the node's own pause. */
static bool follows_long_outage(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    node_set ignored = exit->signal ? node_set_of(exit->node) : 0;
    const struct dependency_view view = {
        .dependencies = nemesis->setup.experiment->cluster.dependencies & ~ignored,
        .restarting = nemesis->state.restarting,
        .records = nemesis->records,
        .record_count = nemesis->played};
    if (exit->was_killed || node_set_has(view.restarting, exit->node))
        return false;
    return dependencies_explain_exit(&view, exit->node, exit->at_ns);
}

static void relate_to_quorum(const struct nemesis *nemesis, const struct cluster_exit *exit,
                             struct nemesis_exit *found)
{
    const struct quorum_loss *loss = &nemesis->nodes[exit->node].quorum;
    if (!quorum_loss_explains_exit(loss, exit->at_ns) || exit->at_ns < loss->lost_ns)
        return;
    bool votes = !node_set_has(nemesis->setup.experiment->cluster.non_voters, exit->node);
    found->without_quorum = votes && !found->excused && may_be_shutdown(nemesis, exit);
    found->since_loss_ns = exit->at_ns - loss->lost_ns;
    if (loss->state == QUORUM_HEALED && exit->at_ns > loss->healed_ns)
        found->since_heal_ns = exit->at_ns - loss->healed_ns;
}

static void note_node_down(struct nemesis *nemesis, const struct nemesis_exit *exit,
                           bool disk_failed)
{
    size_t node = exit->node, record = restart_record(nemesis, node);
    if (node_set_has(nemesis->state.restarting, node)) {
        struct text evidence = {0};
        text_append(&evidence, "%s %s", nemesis->setup.experiment->cluster.nodes[node], exit->what);
        /* Refusing to start is a correct response to a failed disk. */
        if (!disk_failed)
            fail_restart(nemesis, node, text_get(&evidence));
        else if (nemesis->records[record].proof == NEMESIS_PENDING)
            nemesis_set_proof(nemesis, record, NEMESIS_PROVED, text_get(&evidence));
        text_free(&evidence);
    }
    periods_state_exit(&nemesis->state, node, nemesis->side[node], exit->excused);
    if (disk_failed)
        nemesis->state.exit[node] = CHECK_EXIT_DISK;
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
}

/* A script that only waits for its server exits as soon as a step kills that server. */
static bool follows_child(const struct nemesis *nemesis, const struct cluster_exit *exit)
{
    return follows_closely(exit, nemesis->nodes[exit->node].child_killed_ns) && exit->status >= 0 &&
           !exit->node_survives && !exit->has_segfaulted;
}

/* A node that the policy restarts is excused from serving only if it had a reason to shut down.
 * Nothing excuses a segmentation fault. */
static struct nemesis_exit note_exit(struct nemesis *nemesis, const struct cluster_exit *exit)
{
    static const char *const prefixes[] = {[RESTART_NONE] = "",
                                           [RESTART_PLANNED] = "will be restarted: ",
                                           [RESTART_GIVEN_UP] =
                                               "is in a restart loop and stays down: "};
    size_t node = exit->node;
    assert(node < nemesis->state.count);
    bool disk_failed = nemesis_disk_has_failed(nemesis, node);
    bool gave_up_on_disk = disk_failed && !exit->has_segfaulted;
    enum nemesis_restart restart = nemesis_apply_policy(nemesis, exit);
    struct nemesis_exit found = {exit->at_ns,
                                 node,
                                 .restarts = restart == RESTART_PLANNED,
                                 .has_segfaulted = exit->has_segfaulted,
                                 .has_aborted = exit->has_aborted,
                                 .status = exit->status,
                                 .ended_entirely = exit->ended_entirely,
                                 .shell_status = find_shell_status(exit),
                                 .reports_no_quorum = reports_no_quorum(nemesis, exit)};
    if (restart == RESTART_NONE)
        found.excused = exit->is_intended || gave_up_on_disk || is_excused(nemesis, exit);
    if (found.restarts) {
        const struct restart_policy *policy =
            experiment_restart_of(&nemesis->setup.experiment->cluster, node);
        /* A node without a policy is restarted only if a fault has disturbed its start. */
        found.excused =
            gave_up_on_disk || !policy->delay_ns || restart_policy_expects(policy, exit->status);
        found.excused |= is_declared_shutdown(nemesis, exit);
        nemesis->nodes[node].had_disk_error = false;
    }
    found.excused |= restart != RESTART_GIVEN_UP && follows_long_outage(nemesis, exit);
    found.excused &= !exit->has_segfaulted;
    snprintf(found.what, sizeof(found.what), "%.40s%.*s%s", prefixes[restart],
             NEMESIS_EXIT_TEXT_MAX - 64, exit->what, disk_failed ? " (after a disk fault)" : "");
    memcpy(found.message, exit->message, sizeof(found.message));
    bool shuts_down = node_set_has(nemesis->state.alive, node) &&
                      (gave_up_on_disk || nemesis->side[node] == CHECK_SIDE_MINORITY ||
                       (found.reports_no_quorum && node_set_has(nemesis->minority, node)));
    bool was_killed = follows_child(nemesis, exit);
    found.excused |= was_killed;
    if (restart != RESTART_GIVEN_UP)
        relate_to_quorum(nemesis, exit, &found);
    nemesis->nodes[node].child_killed_ns = 0;
    nemesis->nodes[node].is_paused &= exit->node_survives;
    if (found.restarts || (!exit->node_survives && !was_killed))
        nemesis_release_processes(nemesis, node, NULL);
    if (was_killed && !found.restarts) {
        nemesis->state.alive &= ~node_set_of(node);
        nemesis->state.restarting &= ~node_set_of(node);
        nemesis_state_changed(nemesis, nemesis_now(nemesis));
    } else if (found.restarts && !shuts_down) {
        nemesis->state.exit[node] = CHECK_EXIT_RESTARTS;
        nemesis_state_changed(nemesis, nemesis_now(nemesis));
    } else if (!exit->node_survives) {
        note_node_down(nemesis, &found, gave_up_on_disk);
    }
    return found;
}

const struct nemesis_exit *nemesis_find_crash(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->exit_count; i++)
        if (!nemesis->exits[i].excused)
            return &nemesis->exits[i];
    return NULL;
}

static bool has_played_fault(const struct nemesis *nemesis)
{
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct experiment_step *step = nemesis->records[i].step;
        if (nemesis->records[i].played_ns && !nemesis->records[i].is_skipped &&
            (suspects_is_fault(step) || step_starts_nodes(step->action)))
            return true;
    }
    return false;
}

void nemesis_note_exits(struct nemesis *nemesis)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    struct cluster_exit exit = {0};
    while (nemesis->cluster->poll_exit && nemesis->cluster->poll_exit(nemesis->context, &exit)) {
        struct nemesis_exit found = note_exit(nemesis, &exit);
        found.is_failure = !found.excused && !exit.was_killed && !nemesis_find_crash(nemesis) &&
                           has_played_fault(nemesis);
        nemesis->exits = memory_resize(nemesis->exits, nemesis->exit_count + 1, sizeof(found));
        nemesis->exits[nemesis->exit_count++] = found;
        if (events->on_exit)
            events->on_exit(events->context, &found);
    }
}

node_set nemesis_find_minority(const struct nemesis *nemesis)
{
    const struct periods_state *state = &nemesis->state;
    uint8_t side[RULESET_NODES_MAX], all_members[RULESET_NODES_MAX] = {CHECK_MEMBER};
    node_set minority = 0;
    if (!memchr(state->cut, 1, state->count * state->count))
        return 0;
    declare_votes(&nemesis->setup.experiment->cluster, all_members);
    check_sides(state->cut, state->alive | state->restarting, all_members, state->count, side);
    for (size_t i = 0; i < state->count; i++)
        node_set_put(&minority, i, side[i] == CHECK_SIDE_MINORITY);
    return minority;
}

node_set nemesis_find_late_exits(struct nemesis *nemesis, node_set *crashed)
{
    node_set nodes = 0;
    nemesis_note_exits(nemesis);
    for (size_t i = 0; i < nemesis->state.count; i++)
        node_set_put(&nodes, i,
                     nemesis->state.exit[i] != CHECK_EXIT_NONE &&
                         nemesis->cluster->state(nemesis->context, i) == CLUSTER_DOWN);
    *crashed = 0;
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (nemesis->state.exit[i] == CHECK_EXIT_UNEXPECTED)
            *crashed |= nodes & node_set_of(i);
    return nodes;
}

int nemesis_check_exits(struct nemesis *nemesis, struct error *error)
{
    nemesis_note_exits(nemesis);
    const struct nemesis_exit *crash = nemesis_find_crash(nemesis);
    if (!crash || expectation_any_demands(nemesis->setup.experiment, DEMAND_SURVIVAL))
        return 0;
    return error_set(error, -ECHILD, "no step of the timeline caused this: %s %s",
                     nemesis->setup.experiment->cluster.nodes[crash->node], crash->what);
}

/* ---- observing ------------------------------------------------------------------------------- */

void nemesis_note_stall(struct nemesis *nemesis, uint64_t expected_ns)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    uint64_t now_ns = nemesis_now(nemesis);
    size_t count = nemesis->periods.stall_count;
    if (count > 0 && nemesis->periods.stalls[count - 1].end_ns > expected_ns)
        expected_ns = nemesis->periods.stalls[count - 1].end_ns;
    if (now_ns < expected_ns + STALL_NS || nemesis->finished)
        return;
    nemesis->periods.stalled_ns += now_ns - expected_ns;
    ARRAY_APPEND(nemesis->periods.stalls, nemesis->periods.stall_count,
                 (struct check_stall){expected_ns, now_ns});
    if (events->on_stall)
        events->on_stall(events->context, now_ns, now_ns - expected_ns);
}

static bool is_running(const struct nemesis *nemesis, size_t node)
{
    return nemesis->cluster->state(nemesis->context, node) == CLUSTER_RUNNING;
}

bool nemesis_responds(const struct nemesis *nemesis, size_t node)
{
    return is_running(nemesis, node) &&
           (!nemesis->cluster->responds || nemesis->cluster->responds(nemesis->context, node));
}

int nemesis_await_late_restarts(struct nemesis *nemesis, uint64_t until_ns, struct error *error)
{
    assert(nemesis->finished);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        while (node_set_has(nemesis->state.restarting, i) && !nemesis_responds(nemesis, i)) {
            uint64_t now_ns = nemesis_now(nemesis);
            if (now_ns >= until_ns || !is_running(nemesis, i))
                return 0;
            int code = nemesis_supervise(nemesis, NEMESIS_TICK_NS, error);
            if (code < 0)
                return code;
        }
    }
    nemesis->periods.late_response_ns = nemesis->state.restarting ? nemesis_now(nemesis) : 0;
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (node_set_has(nemesis->state.restarting, i) &&
            !(nemesis->records[nemesis->nodes[i].process_record].nodes & nemesis->replacing))
            nemesis_set_proof(nemesis, nemesis->nodes[i].process_record, NEMESIS_PROVED,
                              "the node responded after the load had ended");
    return 0;
}

/* A restart is proved when the last of its nodes responds. */
void nemesis_note_response(struct nemesis *nemesis, size_t node)
{
    size_t record = restart_record(nemesis, node);
    nemesis->state.restarting &= ~node_set_of(node);
    nemesis->state.alive |= node_set_of(node);
    nemesis_state_changed(nemesis, nemesis_now(nemesis));
    for (size_t i = 0; i < nemesis->state.count; i++) {
        if (node_set_has(nemesis->state.restarting, i) && restart_record(nemesis, i) == record)
            return;
    }
    if (nemesis->records[record].proof == NEMESIS_PENDING)
        (nemesis->records[record].step->changes_address ? nemesis_add_evidence : nemesis_set_proof)(
            nemesis, record, NEMESIS_PROVED, "the node responds again");
}

/* A process that has started since the clock was shifted has to use that clock, too. */
static void check_clock(struct nemesis *nemesis, size_t node)
{
    size_t record = nemesis->nodes[node].clock_record;
    struct text evidence = {0};
    if (node_set_has(nemesis->state.shifted, node) &&
        nemesis->state.exit[node] == CHECK_EXIT_NONE &&
        nemesis->records[record].proof == NEMESIS_PROVED && is_running(nemesis, node) &&
        !nemesis->cluster->uses_clock(nemesis->context, node, nemesis->records[record].step, false,
                                      &evidence))
        nemesis_set_proof(nemesis, record, NEMESIS_UNPROVED, text_get(&evidence));
    text_free(&evidence);
}

/* The threads of a node can wait at the same time, so their sum can exceed the interval. */
static void check_starvation(struct nemesis *nemesis, size_t node)
{
    const struct cluster_operations *cluster = nemesis->cluster;
    uint64_t starved_ns = cluster->starved ? cluster->starved(nemesis->context, node) : 0;
    if (starved_ns >= NODES_INTERVAL_NS / 2 && !nemesis->nodes[node].is_slow)
        nemesis_note_stall(nemesis,
                           nemesis_now(nemesis) -
                               (starved_ns < NODES_INTERVAL_NS ? starved_ns : NODES_INTERVAL_NS));
}

[[nodiscard]]
static int check_cluster(struct nemesis *nemesis, struct error *error)
{
    uint64_t requested_ns = nemesis_now(nemesis);
    int code = nemesis->cluster->check ? nemesis->cluster->check(nemesis->context, error) : 0;
    nemesis_note_stall(nemesis, requested_ns);
    return code;
}

int nemesis_observe(struct nemesis *nemesis, struct error *error)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    uint64_t now_ns = nemesis_now(nemesis);
    int code = nemesis_follow_replacements(nemesis, error);
    if (code < 0)
        return code;
    nemesis_note_exits(nemesis);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        nemesis_follow_policy(nemesis, i);
        if (node_set_has(nemesis->state.restarting, i) && nemesis_responds(nemesis, i))
            nemesis_note_response(nemesis, i);
    }
    nemesis_poll_commands(nemesis, false);
    if (now_ns >= nemesis->next_nodes_ns) {
        nemesis->next_nodes_ns = now_ns + NODES_INTERVAL_NS;
        for (size_t i = 0; i < nemesis->state.count; i++) {
            check_clock(nemesis, i);
            check_starvation(nemesis, i);
        }
    }
    code = check_cluster(nemesis, error);
    if (code == 0)
        code = nemesis_follow_membership(nemesis, false, error);
    if (code == 0 && now_ns >= nemesis->next_proof_ns) {
        nemesis->next_proof_ns = now_ns + PROOF_INTERVAL_NS;
        if (nemesis->cluster->has_read_damage)
            nemesis_poll_damage(nemesis, false);
        code = nemesis_look_for_proof(nemesis, error);
    }
    if (events->on_tick)
        events->on_tick(events->context, nemesis_now(nemesis), nemesis->side);
    return code;
}

int nemesis_finish(struct nemesis *nemesis, struct error *error)
{
    nemesis_note_exits(nemesis);
    nemesis_poll_commands(nemesis, true);
    nemesis_poll_damage(nemesis, true);
    triggers_finish(nemesis);
    int code = nemesis_follow_membership(nemesis, true, error);
    if (code == 0)
        code = nemesis_stage_end(nemesis, NULL, true, "", error);
    if (code == 0)
        code = nemesis_stage_end(nemesis, NULL, false, "", error);
    for (size_t i = 0; i < nemesis->state.count; i++) {
        nemesis_note_clock(nemesis, i, &(struct clock_rule){0});
        code = code ?: nemesis_restore_cpu(nemesis, i, error);
        if (code == 0 && nemesis->nodes[i].disk)
            code = nemesis_set_disk(nemesis, 0, i, &(struct disk_fault){0}, error);
        if (node_set_has(nemesis->state.restarting, i))
            fail_restart(nemesis, i, "the node did not respond before the run ended");
    }
    for (size_t i = 0; i < nemesis->record_count; i++) {
        if (nemesis->records[i].proof == NEMESIS_PENDING)
            (nemesis->records[i].awaits_load ? nemesis_add_evidence : nemesis_set_proof)(
                nemesis, i, NEMESIS_UNPROVED, "no effect was observed");
    }
    periods_end(&nemesis->periods, nemesis_now(nemesis));
    if (fault_policy_of(nemesis->setup.experiment)->needs_every_fault)
        spans_find(nemesis->records, nemesis->record_count, &nemesis->periods);
    nemesis->finished = true;
    if (code == 0)
        code = nemesis_commit(nemesis, error);
    if (code == 0)
        code = nemesis_await_stable_nodes(nemesis, error);
    return code < 0 ? code : check_cluster(nemesis, error);
}

node_set nemesis_find_writing_minority(const struct nemesis *nemesis)
{
    const struct periods_state *state = &nemesis->state;
    if (!expectation_any_demands(nemesis->setup.experiment, DEMAND_SILENCE) ||
        fault_policy_of(nemesis->setup.experiment)->faults_overlap)
        return nemesis_find_minority(nemesis);
    return nemesis_find_minority(nemesis) |
           (state->alive & periods_find_minority(state, state->alive | state->restarting));
}
