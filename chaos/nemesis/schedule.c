/* Decides when each step is played.
 *
 * The records of the unplayed steps are a queue in time order. A step is due at the origin of the
 * timeline plus its `at`. All steps that are due at one instant begin together: their changes of
 * the network are committed as one, and their signals are all sent before any is confirmed.
 *
 * The first step of the queue may have to wait, for example for a leader. A step that takes effect
 * late moves the origin, which postpones the rest of the timeline, so that its fault keeps its
 * length. The faults that are active by then keep theirs, too, because their ends may overtake the
 * queue (ends.c). A fault with `until` halts the whole timeline instead (takeover.c, writes.h). */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/experiment/virtual.h"
#include "chaos/nemesis/random/generator.h"
#include "chaos/nemesis/roles.h"
#include "chaos/nemesis/triggers.h"
#include "chaos/nemesis/writes.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define CLEAR_WAIT_NS (5 * NS_PER_S) /* TCP may have backed off for seconds during a cut. */
#define ENDLESS_NS (UINT64_MAX / 2)  /* A wrapped cluster has no duration. */

/* ---- the queue ------------------------------------------------------------------------------- */

/* Moves a record of the queue to an earlier place in it. */
static void move_forward(struct nemesis *nemesis, size_t from, size_t to)
{
    assert(nemesis->played <= to && to <= from && from < nemesis->record_count);
    struct nemesis_record record = nemesis->records[from];
    memmove(&nemesis->records[to + 1], &nemesis->records[to], (from - to) * sizeof(record));
    nemesis->records[to] = record;
}

size_t nemesis_enqueue(struct nemesis *nemesis, struct nemesis_record record)
{
    size_t place = nemesis->record_count;
    for (; place > nemesis->played; place--) {
        const struct nemesis_record *before = &nemesis->records[place - 1];
        bool precedes = record.is_automatic && !before->is_automatic;
        if (before->step->at_ns < record.step->at_ns + !precedes)
            break;
    }
    if (!record.is_automatic && !record.is_external)
        record.number = nemesis->step_count++;
    ARRAY_APPEND(nemesis->records, nemesis->record_count, record);
    move_forward(nemesis, nemesis->record_count - 1, place);
    return place;
}

size_t nemesis_take(struct nemesis *nemesis, size_t index)
{
    move_forward(nemesis, index, nemesis->played);
    return nemesis->played++;
}

void nemesis_add(struct nemesis *nemesis, struct experiment_step *step)
{
    nemesis_enqueue(nemesis, (struct nemesis_record){.step = step, .owned_step = step});
}

uint64_t nemesis_timeline_ns(const struct nemesis *nemesis)
{
    uint64_t now_ns = nemesis_now(nemesis);
    return now_ns > nemesis->origin_ns ? now_ns - nemesis->origin_ns : 0;
}

static void discard(struct nemesis *nemesis, size_t index)
{
    assert(index >= nemesis->played);
    nemesis_free_record(&nemesis->records[index]);
    memmove(&nemesis->records[index], &nemesis->records[index + 1],
            (--nemesis->record_count - index) * sizeof(*nemesis->records));
}

/* ---- completing steps ------------------------------------------------------------------------ */

/* Returns the error with which the run ends, or 0 if the step was external. */
[[nodiscard]]
static int fail(struct nemesis *nemesis, size_t index, int code, struct error *error)
{
    struct nemesis_record *record = &nemesis->records[index];
    if (code == -ECHILD) /* A node crashed just before the signal reached it. */
        nemesis_note_exits(nemesis);
    record->done_ns = nemesis_now(nemesis);
    if (!record->description)
        record->description = memory_copy_text(record->step->text);
    if (record->is_external) {
        external_refuse(nemesis, index, error);
        *error = (struct error){0};
        return 0;
    }
    snprintf(error->place, sizeof(error->place), "line %u, %s", record->step->line,
             record->step->text);
    return code;
}

/* A delay is tolerated if it is below 100 ms and below a tenth of the time to the next step. */
static uint64_t postponement(const struct nemesis *nemesis, const struct nemesis_record *record)
{
    uint64_t at_ns = record->step->at_ns, due_ns = nemesis->origin_ns + at_ns;
    uint64_t late_ns = record->done_ns > due_ns ? record->done_ns - due_ns : 0;
    uint64_t next_ns = nemesis->setup.experiment->duration_ns;
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        if (nemesis->records[i].step->at_ns > at_ns) {
            next_ns = nemesis->records[i].step->at_ns;
            break;
        }
    }
    bool shortens = next_ns > at_ns && late_ns >= (next_ns - at_ns) / 10;
    return late_ns >= NEMESIS_LATE_NS || shortens ? late_ns : 0;
}

/* Completes a step that has begun, if its signals are confirmed. */
[[nodiscard]]
static int complete_step(struct nemesis *nemesis, size_t index, struct error *error)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    struct nemesis_record *record = &nemesis->records[index];
    int code = nemesis_confirm(nemesis, index, error);
    if (code < 0)
        return code == -EAGAIN ? 0 : fail(nemesis, index, code, error);
    record->done_ns = record->effect_ns ? record->effect_ns : nemesis_now(nemesis);
    record->postponed_ns =
        nemesis->finished || record->is_external ? 0 : postponement(nemesis, record);
    record->origin_ns = nemesis->origin_ns += record->postponed_ns;
    if (events->on_step)
        events->on_step(events->context, record);
    return 0;
}

[[nodiscard]]
static int complete_steps(struct nemesis *nemesis, struct error *error)
{
    assert(nemesis->completed <= nemesis->played && nemesis->played <= nemesis->record_count);
    for (size_t i = nemesis->completed; i < nemesis->played; i++) {
        int code = nemesis->records[i].done_ns ? 0 : complete_step(nemesis, i, error);
        if (code < 0)
            return code;
    }
    while (nemesis->completed < nemesis->played && nemesis->records[nemesis->completed].done_ns)
        nemesis->completed++;
    return 0;
}

/* ---- beginning steps ------------------------------------------------------------------------- */

/* Commits what is staged. A failure is attributed to the last step that staged something. */
[[nodiscard]]
static int commit(struct nemesis *nemesis, struct error *error)
{
    int code = nemesis_commit(nemesis, error);
    size_t index = nemesis->played;
    while (code < 0 && index > 1 && !step_changes_network(nemesis->records[index - 1].step->action))
        index--;
    return code < 0 ? fail(nemesis, index - 1, code, error) : 0;
}

/* Returns true if no remaining step with this time changes the network, so that the staged change
 * can be committed. */
static bool is_change_complete(const struct nemesis *nemesis, size_t index)
{
    uint64_t at_ns = nemesis->records[index].step->at_ns;
    for (; index < nemesis->record_count && nemesis->records[index].step->at_ns == at_ns; index++) {
        if (step_changes_network(nemesis->records[index].step->action))
            return false;
    }
    return true;
}

/* Takes a record out of the queue and plays its step. */
[[nodiscard]]
static int begin(struct nemesis *nemesis, size_t index, int leader, struct error *error)
{
    int code = is_change_complete(nemesis, index) ? commit(nemesis, error) : 0;
    if (code < 0)
        return code;
    index = nemesis_take(nemesis, index);
    if (!nemesis->records[index].began_ns)
        nemesis->records[index].began_ns = nemesis_now(nemesis);
    code = nemesis_act(nemesis, index, leader, error);
    if (code < 0)
        return fail(nemesis, index, code, error);
    const struct experiment_step *step = nemesis->records[index].step;
    uint64_t now_ns = nemesis_timeline_ns(nemesis); /* A trigger can fire before `at`. */
    if (step->for_ns)
        nemesis_plan_end(nemesis, index,
                         (now_ns < step->at_ns ? now_ns : step->at_ns) + step->for_ns);
    return 0;
}

size_t nemesis_begin_now(struct nemesis *nemesis, struct nemesis_record record, int leader)
{
    size_t index = nemesis->played;
    struct error error = {0};
    (void)begin(nemesis, nemesis_enqueue(nemesis, record), leader, &error);
    (void)commit(nemesis, &error);
    if (!nemesis->records[index].done_ns)
        (void)complete_step(nemesis, index, &error);
    return index;
}

/* A fault on a link that is cut meets no traffic. If the timeline heals the cut and clears the
 * fault at the same time, the fault could never show an effect. Such a `clear` therefore waits
 * until its faults have affected traffic, but at most for 5 s. A step from nemesis_add never waits
 * for this, because its generator decides when the fault ends. */
static bool awaits_traffic(const struct nemesis *nemesis, const struct experiment_step *clear)
{
    bool healed = false, pending = false;
    if (!step_ends_by_name(clear->action) ||
        nemesis_timeline_ns(nemesis) >= clear->at_ns + CLEAR_WAIT_NS)
        return false;
    for (size_t i = 0; i < nemesis->played; i++) {
        const struct experiment_step *earlier = nemesis->records[i].step;
        healed |= step_type_of(earlier->action)->family == STEP_PARTITION &&
                  step_ends_fault(earlier) && earlier->at_ns == clear->at_ns;
        pending |= step_has_link_fault(earlier->action) &&
                   nemesis->records[i].proof == NEMESIS_PENDING && step_is_ended_by(earlier, clear);
    }
    return healed && pending;
}

bool nemesis_is_due(const struct nemesis *nemesis, uint64_t at_ns)
{
    for (size_t i = nemesis->completed; i < nemesis->played; i++) {
        if (!nemesis->records[i].done_ns && !nemesis->records[i].is_external &&
            nemesis->records[i].step->at_ns < at_ns)
            return false;
    }
    uint64_t now_ns = nemesis->takeover.followed_ns ?: nemesis_now(nemesis);
    return nemesis->finished || now_ns >= nemesis->origin_ns + at_ns;
}

/* A node is down until its restart is complete, so a word such as `all` would skip it. */
static bool awaits_restart(const struct nemesis *nemesis, const struct experiment_step *step)
{
    bool has_word = false;
    if (step_changes_network(step->action) || step_ends_fault(step))
        return false;
    for (unsigned kind = EXPERIMENT_NODE_LEADER; kind < EXPERIMENT_NODE_OUTSIDE; kind++)
        has_word |= step_uses(step, (enum experiment_selector_kind)kind);
    for (size_t i = nemesis->completed; has_word && i < nemesis->played; i++) {
        if (!nemesis->records[i].done_ns && step_starts_nodes(nemesis->records[i].step->action))
            return true;
    }
    return false;
}

/* The steps that share their `at` with a triggered step follow it, even if it has come early. */
static bool follows_trigger(const struct nemesis *nemesis, uint64_t at_ns)
{
    for (size_t i = nemesis->played; i-- > 0 && nemesis->records[i].step->at_ns == at_ns;)
        if (nemesis->records[i].match.seen_ns)
            return true;
    return false;
}

/* The timeline can't know which node a trigger will stop, so other steps wait for its return. */
static bool awaits_writer(const struct nemesis *nemesis, const struct experiment_step *step,
                          size_t node)
{
    const struct nemesis_record *fault = &nemesis->records[nemesis->nodes[node].process_record];
    return fault->match.seen_ns && fault->step->for_ns && step_stops_nodes(fault->step->action) &&
           node_set_has(fault->nodes, node) && nemesis->state.exit[node] == CHECK_EXIT_NONE &&
           !nemesis_accepts(nemesis, step, node);
}

/* Returns whether the time or the log line of the first step of the queue has come. */
static enum trigger_state check_first(struct nemesis *nemesis, uint64_t *next_ns)
{
    if (nemesis->played == nemesis->record_count ||
        nemesis_awaits_readiness(nemesis, &nemesis->records[nemesis->played]))
        return TRIGGER_WAITING;
    const struct experiment_step *step = nemesis->records[nemesis->played].step;
    if (step_has_trigger(step))
        return triggers_check(nemesis, next_ns);
    if (!nemesis_is_due(nemesis, step->at_ns) && !follows_trigger(nemesis, step->at_ns))
        return TRIGGER_WAITING;
    return step_uses(step, EXPERIMENT_NODE_WRITER) && !nemesis->memory.meant[EXPERIMENT_NODE_WRITER]
               ? TRIGGER_MISSED
               : TRIGGER_FIRED;
}

[[nodiscard]]
static int poll_stoppable(struct nemesis *nemesis, size_t index, node_set nodes,
                          struct error *error)
{
    enum experiment_action action = nemesis->records[index].step->action;
    int code = 0;
    if (!nemesis->cluster->poll_stoppable ||
        !(step_stops_nodes(action) || step_starts_nodes(action)))
        return 0;
    for (size_t i = 0; code == 0 && i < nemesis->state.count; i++)
        if (node_set_has(nodes, i))
            code = nemesis->cluster->poll_stoppable(nemesis->context, i, error);
    return code == 0 || code == -EAGAIN ? code : fail(nemesis, index, code, error);
}

/* Begins the first step of the queue. Returns -EAGAIN if there is none or it has to wait. */
[[nodiscard]]
static int begin_first(struct nemesis *nemesis, uint64_t *next_ns, struct error *error)
{
    size_t index = nemesis->played;
    enum trigger_state state = check_first(nemesis, next_ns);
    if (state == TRIGGER_WAITING)
        return -EAGAIN;
    if (writes_halt_at(nemesis, nemesis->records[index].step->at_ns))
        return -EAGAIN;
    if (branch_take(nemesis))
        return 0;
    if (nemesis->records[index].step->is_omitted) {
        discard(nemesis, index);
        return 0;
    }
    if (state == TRIGGER_MISSED) {
        triggers_skip_step(nemesis);
        return 0;
    }
    struct nemesis_record *record = &nemesis->records[index];
    if (record->is_automatic && !nemesis_update_end(nemesis, record)) {
        discard(nemesis, index);
        return 0;
    }
    if ((record->is_automatic || !record->owned_step) && !record->is_external &&
        awaits_traffic(nemesis, record->step)) {
        nemesis->next_proof_ns = 0;
        return -EAGAIN;
    }
    if (awaits_restart(nemesis, record->step))
        return -EAGAIN;
    uint64_t now_ns = nemesis_now(nemesis);
    uint64_t within_ns = nemesis->setup.experiment->cluster.ready_within_ns;
    record->began_ns = record->began_ns ? record->began_ns : now_ns;
    if (!roles_follow(nemesis, record))
        return -EAGAIN;
    bool needs_leader = select_needs_leader(record->step, &nemesis->memory);
    int leader = needs_leader ? nemesis_find_leader(nemesis) : SELECT_NO_LEADER;
    if (needs_leader && leader == SELECT_NO_LEADER) {
        char within[UNITS_TEXT_MAX];
        if (now_ns < record->began_ns + within_ns)
            return -EAGAIN;
        record->needed_extra_time = nemesis->setup.experiment->virtual.has_stalls;
        if (record->needed_extra_time &&
            now_ns < record->began_ns + virtual_extend_deadline(within_ns))
            return -EAGAIN;
        error_set(error, -ENOENT, "no node became the leader within %s",
                  units_format_duration(within_ns, within));
        return fail(nemesis, index, -ENOENT, error);
    }
    node_set nodes = nemesis_preview(nemesis, record, leader);
    if (nemesis_awaits_launch(nemesis, record->step, nodes) || nodes & nemesis->aimed)
        return -EAGAIN;
    bool awaits_removal = record->step->wipes &&
                          fault_policy_of(nemesis->setup.experiment)->needs_every_fault &&
                          now_ns < record->began_ns + within_ns;
    for (size_t i = 0; i < nemesis->state.count; i++) {
        /* External faults may also have left a word without any node. */
        if ((node_set_has(nodes, i) || !nodes) && external_find_conflict(nemesis, record, i))
            return -EAGAIN;
        if (node_set_has(nodes, i) &&
            (nemesis->nodes[i].unconfirmed || awaits_writer(nemesis, record->step, i) ||
             (awaits_removal && nemesis->state.membership[i] == CHECK_MAYBE_MEMBER)))
            return -EAGAIN;
    }
    if (nemesis_awaits_data(nemesis, record, nodes))
        return -EAGAIN;
    return poll_stoppable(nemesis, index, nodes, error) ?: begin(nemesis, index, leader, error);
}

/* Begins all steps that can begin now, and lowers *next_ns to the time of the next overtaking. */
[[nodiscard]]
static int begin_steps(struct nemesis *nemesis, uint64_t *next_ns, struct error *error)
{
    int code = writes_follow(nemesis, next_ns, error);
    if (code < 0)
        return code;
    takeover_follow(nemesis, next_ns);
    uint64_t held_from_ns = nemesis->takeover.held_from_ns;
    bool is_held = held_from_ns && nemesis_now(nemesis) >= held_from_ns;
    if (is_held || takeover_halts(nemesis))
        return 0;
    while ((code = begin_first(nemesis, next_ns, error)) == 0)
        continue;
    for (size_t index; code == -EAGAIN && nemesis_find_overdue_end(nemesis, &index, next_ns);) {
        code = begin(nemesis, index, SELECT_NO_LEADER, error);
        code = code < 0 ? code : -EAGAIN;
    }
    return code == -EAGAIN ? commit(nemesis, error) : code;
}

/* Observing the cluster takes time, so a step whose line has just come is played before that. */
[[nodiscard]]
static int play_triggered(struct nemesis *nemesis, struct error *error)
{
    uint64_t unused_ns = 0;
    if (!nemesis->triggers || (nemesis->setup.stop && *nemesis->setup.stop))
        return 0;
    triggers_poll(nemesis);
    if (nemesis->generator)
        reaction_play(nemesis->generator);
    if (nemesis->played == nemesis->record_count ||
        !nemesis->records[nemesis->played].match.seen_ns)
        return 0;
    int code = begin_steps(nemesis, &unused_ns, error);
    return code < 0 ? code : complete_steps(nemesis, error);
}

int nemesis_advance(struct nemesis *nemesis, uint64_t *next_ns, struct error *error)
{
    assert(!nemesis->finished);
    int code = play_triggered(nemesis, error);
    if (code == 0)
        code = nemesis_observe(nemesis, error);
    size_t played;
    *next_ns = nemesis_now(nemesis) + NEMESIS_TICK_NS;
    if (code == 0 && nemesis->membership && nemesis->membership->next_look_ns < *next_ns)
        *next_ns = nemesis->membership->next_look_ns;
    if (nemesis->setup.stop && *nemesis->setup.stop)
        return code;
    if (code == 0)
        code = complete_steps(nemesis, error);
    if (code == 0 && nemesis->generator)
        generator_turn(nemesis->generator, next_ns);
    do {
        played = nemesis->played;
        if (code == 0)
            code = begin_steps(nemesis, next_ns, error);
        if (code == 0 && nemesis->played > played)
            code = complete_steps(nemesis, error);
    } while (code == 0 && nemesis->played > played);
    uint64_t at_ns = played < nemesis->record_count ? nemesis->records[played].step->at_ns
                                                    : nemesis->setup.experiment->duration_ns ?: ENDLESS_NS;
    uint64_t due_ns = nemesis->origin_ns + at_ns;
    bool is_ahead = due_ns > nemesis_now(nemesis);
    if (is_ahead && due_ns < *next_ns && !takeover_halts(nemesis))
        *next_ns = due_ns;
    if (!is_ahead && nemesis->completed == nemesis->record_count && !nemesis_is_checking(nemesis))
        *next_ns = 0;
    return code;
}

/* A command may end the run while a random fault keeps a node down or paused, but the checks at the
 * end need that node. Makes the end of such a fault the next step, or returns false. */
static bool advance_revival(struct nemesis *nemesis)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    if (!fault_policy_of(experiment)->demands_full_recovery || !experiment->step_count ||
        !experiment->steps[experiment->step_count - 1].is_final)
        return false;
    for (size_t i = nemesis->played; i < nemesis->record_count; i++) {
        enum experiment_action action = nemesis->records[i].step->action;
        if (nemesis->records[i].is_automatic &&
            (step_starts_nodes(action) ||
             step_type_of(action)->signal.result == STEP_NODE_CONTINUES)) {
            move_forward(nemesis, i, nemesis->played);
            return true;
        }
    }
    return false;
}

/* Ends the timeline early. Steps that have begun are completed, and restarted nodes get time to
 * respond. What the faults do to traffic in that time is not measured before nemesis_finish. */
[[nodiscard]]
static int wind_down(struct nemesis *nemesis, struct error *error)
{
    uint64_t until_ns = nemesis_now(nemesis) + nemesis->setup.experiment->cluster.ready_within_ns;
    int code = nemesis_look_for_proof(nemesis, error);
    nemesis->next_proof_ns = UINT64_MAX;
    while (code == 0) {
        bool restarting = nemesis->state.restarting && nemesis_now(nemesis) < until_ns;
        bool revives = nemesis_now(nemesis) < until_ns && advance_revival(nemesis);
        if (!restarting && !revives && nemesis->completed == nemesis->played &&
            !nemesis_is_checking(nemesis))
            break;
        code = revives ? begin_first(nemesis, &(uint64_t){0}, error) : 0;
        if (code == 0 || code == -EAGAIN)
            code = nemesis->cluster->wait(nemesis->context, nemesis_now(nemesis) + NEMESIS_TICK_NS,
                                          error);
        if (code == 0)
            code = nemesis_observe(nemesis, error);
        if (code == 0)
            code = complete_steps(nemesis, error);
    }
    return code;
}

int nemesis_await_turn(struct nemesis *nemesis, uint64_t next_ns, struct error *error)
{
    for (;;) {
        uint64_t now_ns = nemesis_now(nemesis), until_ns = next_ns > now_ns ? next_ns : now_ns;
        if (triggers_poll(nemesis))
            return 0;
        if (nemesis->triggers && until_ns > now_ns + TRIGGERS_POLL_NS)
            until_ns = now_ns + TRIGGERS_POLL_NS;
        int code = nemesis->cluster->wait(nemesis->context, until_ns, error);
        if (code < 0)
            return code;
        nemesis_note_stall(nemesis, until_ns);
        if (until_ns >= next_ns || nemesis_now(nemesis) < until_ns)
            return 0;
    }
}

int nemesis_play(struct nemesis *nemesis, struct error *error)
{
    for (;;) {
        uint64_t next_ns = 0;
        int code = nemesis_advance(nemesis, &next_ns, error);
        if (code < 0 || next_ns == 0)
            return code;
        if (nemesis->setup.stop && *nemesis->setup.stop)
            return wind_down(nemesis, error);
        code = nemesis_await_turn(nemesis, next_ns, error);
        if (code < 0)
            return code;
    }
}

int nemesis_play_final_step(struct nemesis *nemesis, struct nemesis_record record,
                            struct error *error)
{
    size_t index = nemesis->played;
    /* It overtakes the steps that are left if the timeline has ended early. */
    move_forward(nemesis, nemesis_enqueue(nemesis, record), index);
    int code = 0;
    while (code == 0 && (nemesis->played == index || nemesis->records[index].commands)) {
        code = nemesis->played == index ? begin_first(nemesis, &(uint64_t){0}, error) : 0;
        if (code == 0 || code == -EAGAIN)
            code = complete_steps(nemesis, error);
        if (code == 0)
            code = nemesis_supervise(nemesis, NEMESIS_TICK_NS, error);
        if (code == 0)
            nemesis_poll_commands(nemesis, false);
    }
    return code;
}

int nemesis_play_final_checks(struct nemesis *nemesis, struct error *error)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    int code = 0;
    assert(nemesis->finished);
    for (size_t i = 0; code == 0 && i < experiment->step_count; i++)
        if (experiment->steps[i].is_final)
            code = nemesis_play_final_step(
                nemesis, (struct nemesis_record){.step = &experiment->steps[i]}, error);
    return code;
}

bool nemesis_has_played_faults(const struct nemesis *nemesis)
{
    if (nemesis->generator && nemesis_timeline_ns(nemesis) < nemesis->generator->end_ns)
        return false;
    for (size_t i = nemesis->played; i < nemesis->record_count; i++)
        if (!step_is_check(nemesis->records[i].step->action))
            return false;
    return nemesis->played > 0;
}
