/* The ends of faults.
 *
 * A step with `for` gets an automatic end: an ordinary step that the nemesis adds to the queue.
 *
 * Each fault remembers the origin that the timeline had when the fault began. Measured from there,
 * its end has a fixed time. If the timeline has fallen behind since then, the end overtakes the
 * queue at that time, so that a waiting step does not prolong other faults. A `heal: all` or a
 * `clear: all` that also ends other faults has to stay in its place, so each overdue fault gets an
 * automatic end instead. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/step/play.h"

/* ---- automatic ends -------------------------------------------------------------------------- */

/* Returns whether the node is under a fault that a step with this action ends, and which one. */
static bool find_node_fault(const struct nemesis *nemesis, size_t node, enum experiment_action end,
                            size_t *fault)
{
    return nemesis_player_of(end)->find_fault(nemesis, node, fault);
}

bool nemesis_update_end(const struct nemesis *nemesis, struct nemesis_record *end)
{
    assert(end->is_automatic && end->fault < nemesis->played);
    struct experiment_step *step = end->owned_step;
    if (!step->groups) {
        for (size_t i = 0; i < nemesis->rule_count; i++) {
            if (nemesis->rules[i].record == end->fault && nemesis->rules[i].stage != RULE_ENDING)
                return true;
        }
        return false;
    }
    struct experiment_group *group = step->groups;
    group->count = 0;
    for (size_t i = 0, fault; i < nemesis->state.count; i++) {
        if (step->process[0]
                ? node_set_has(nemesis->records[end->fault].held, i)
                : find_node_fault(nemesis, i, step->action, &fault) && fault == end->fault)
            memcpy(group->members[group->count++].name, nemesis->setup.experiment->cluster.nodes[i],
                   RULESET_NAME_MAX);
    }
    return group->count > 0;
}

struct nemesis_record nemesis_make_end(const struct nemesis *nemesis, size_t fault, uint64_t at_ns)
{
    const struct nemesis_record *record = &nemesis->records[fault];
    struct experiment_step *step = memory_allocate_zeroed(1, sizeof(*step));
    struct text text = {0};
    assert(fault < nemesis->played && step_type_of(record->step->action)->ended_by);
    text_append(&text, "end of %s", record->step->text);
    step->at_ns = at_ns;
    step->action = step_type_of(record->step->action)->ended_by->action;
    step->text = text.data;
    memcpy(step->process, record->step->process, sizeof(step->process));
    step->line = record->step->line;
    step->column = record->step->column;
    if (step_ends_by_name(step->action)) {
        memcpy(step->name, record->step->name, sizeof(step->name));
    } else {
        size_t node_count = node_set_count(record->nodes);
        step->group_count = 1;
        step->groups = memory_allocate_zeroed(1, sizeof(*step->groups));
        step->groups->members = memory_allocate_zeroed(node_count, sizeof(*step->groups->members));
    }
    return (struct nemesis_record){.step = step,
                                   .owned_step = step,
                                   .is_automatic = true,
                                   .is_external = record->is_external,
                                   .is_not_replayed = record->is_not_replayed,
                                   .fault = fault};
}

size_t nemesis_plan_end(struct nemesis *nemesis, size_t fault, uint64_t at_ns)
{
    return nemesis_enqueue(nemesis, nemesis_make_end(nemesis, fault, at_ns));
}

/* ---- overtaking ------------------------------------------------------------------------------ */

struct search {
    struct nemesis *nemesis;
    uint64_t origin_ns; /* the timeline's origin if the first step of the queue began now */
    uint64_t now_ns, next_ns;
};

/* Returns whether a fault has to end now, because the timeline will reach at_ns too late. A link
 * fault that has met no traffic yet is left to the timeline, where it may wait for some. */
static bool is_overdue(struct search *search, size_t index, uint64_t at_ns)
{
    const struct nemesis_record *fault = &search->nemesis->records[index];
    uint64_t origin_ns = fault->origin_ns + search->nemesis->periods.halted_ns - fault->halted_ns;
    uint64_t end_ns = origin_ns + at_ns;
    if (fault->step
            ->awaited_writes) /* An early end would leave a gap before the adjoining fault. */
        return false;
    if (!fault->done_ns || fault->successors || search->origin_ns < origin_ns + NEMESIS_LATE_NS ||
        (step_has_link_fault(fault->step->action) && fault->proof == NEMESIS_PENDING))
        return false;
    if (end_ns > search->now_ns && end_ns < search->next_ns)
        search->next_ns = end_ns;
    return end_ns <= search->now_ns;
}

/* Finds an overdue fault that the `heal` or `clear` at this index ends. Sets *shared if the step
 * also ends a fault that is not overdue or has not begun. */
static bool find_overdue_fault(struct search *search, size_t index, size_t *fault, bool *shared)
{
    const struct nemesis *nemesis = search->nemesis;
    const struct experiment_step *end = nemesis->records[index].step;
    bool found = false;
    for (size_t i = 0, record; i < nemesis->rule_count + EXPERIMENT_ACTIONS * nemesis->state.count;
         i++) {
        /* After the rules, the loop visits each setting of each node, such as its clock. */
        size_t setting = i - nemesis->rule_count;
        enum experiment_action action = (enum experiment_action)(setting % EXPERIMENT_ACTIONS);
        bool active =
            i < nemesis->rule_count
                ? nemesis_rule(nemesis, i, &record) && nemesis->rules[i].stage != RULE_ENDING
                : step_is_setting(action) &&
                      find_node_fault(nemesis, setting / EXPERIMENT_ACTIONS, action, &record);
        if (!active || !nemesis_may_end(nemesis, record, false) ||
            !step_is_ended_by(nemesis->records[record].step, end))
            continue;
        bool overdue = is_overdue(search, record, end->at_ns);
        *fault = overdue ? record : *fault;
        *shared |= !overdue;
        found |= overdue;
    }
    for (size_t i = nemesis->played; i < index; i++)
        *shared |= step_is_ended_by(nemesis->records[i].step, end);
    return found;
}

/* Returns whether an end must stay behind an earlier step of the queue. That step may act on the
 * same nodes, run a command that prepares them, or give a word such as `leader` a new meaning. */
static bool depends_on(const struct nemesis *nemesis, const struct experiment_step *end,
                       node_set nodes, const struct nemesis_record *earlier)
{
    enum experiment_action action = earlier->step->action;
    bool recalls = step_recalls_nodes(earlier->step);
    if (step_has_trigger(earlier->step) && step_uses(end, EXPERIMENT_NODE_WRITER))
        return true;
    for (unsigned kind = EXPERIMENT_NODE_LEADER; kind < EXPERIMENT_NODE_ALL; kind++) {
        if (!recalls && step_uses(end, (enum experiment_selector_kind)kind) &&
            (kind == EXPERIMENT_NODE_REST ||
             step_uses(earlier->step, (enum experiment_selector_kind)kind)))
            return true;
    }
    return step_type_of(action)->family == STEP_COMMAND ||
           (nemesis_preview(nemesis, earlier, SELECT_NO_LEADER) & nodes) != 0;
}

/* Returns whether a step of the queue only ends overdue faults of nodes, and may overtake. */
static bool ends_overdue_nodes(struct search *search, size_t index)
{
    const struct nemesis *nemesis = search->nemesis;
    const struct experiment_step *end = nemesis->records[index].step;
    if (!step_ends_fault(end) || end->wipes || select_needs_leader(end, &nemesis->memory))
        return false;
    node_set nodes = nemesis_preview(nemesis, &nemesis->records[index], SELECT_NO_LEADER);
    for (size_t i = 0, fault; i < nemesis->state.count; i++) {
        if (node_set_has(nodes, i) && !(find_node_fault(nemesis, i, end->action, &fault) &&
                                        is_overdue(search, fault, end->at_ns)))
            return false;
    }
    for (size_t i = nemesis->played; i < index; i++) {
        if (depends_on(nemesis, end, nodes, &nemesis->records[i]))
            return false;
    }
    return nodes != 0;
}

/* Returns whether the step at *index overtakes, or else an automatic end that it has added. */
static bool overtakes(struct search *search, size_t *index)
{
    struct nemesis *nemesis = search->nemesis;
    struct nemesis_record *record = &nemesis->records[*index];
    const struct experiment_step *step = record->step;
    size_t fault = 0;
    bool shared = false;
    if (record->is_automatic)
        return is_overdue(search, record->fault, step->at_ns) &&
               nemesis_update_end(nemesis, record);
    if (step_has_trigger(step) || step->is_omitted)
        return false;
    if (!step_ends_by_name(step->action))
        return ends_overdue_nodes(search, *index);
    if (!find_overdue_fault(search, *index, &fault, &shared))
        return false;
    if (!shared)
        return true;
    *index = nemesis_plan_end(nemesis, fault, step->at_ns);
    return nemesis_update_end(nemesis, &nemesis->records[*index]);
}

bool nemesis_find_overdue_end(struct nemesis *nemesis, size_t *index, uint64_t *next_ns)
{
    struct search search = {nemesis, nemesis->origin_ns, nemesis_now(nemesis), *next_ns};
    for (size_t i = nemesis->completed; i <= nemesis->played && i < nemesis->record_count; i++) {
        uint64_t at_ns = nemesis->records[i].step->at_ns;
        if (!nemesis->records[i].done_ns && !nemesis->records[i].is_external &&
            search.now_ns > search.origin_ns + at_ns)
            search.origin_ns = search.now_ns - at_ns;
    }
    bool found = false, is_behind = search.origin_ns >= nemesis->setup.start_ns + NEMESIS_LATE_NS;
    for (size_t i = nemesis->played; is_behind && !found && i < nemesis->record_count; i++) {
        if (nemesis->setup.start_ns + nemesis->records[i].step->at_ns > search.next_ns)
            break;
        *index = i;
        found = overtakes(&search, index);
    }
    *next_ns = search.next_ns;
    return found;
}
