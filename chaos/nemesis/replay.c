/* A simulation depends only on the seed and on the times and order of the steps. A replay keeps
 * both, so it has the same history as the original run. Only a step with `until` waits again, so
 * the times leave out the halts of the timeline. */
#include "chaos/nemesis/replay.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/internal.h"
#include "chaos/nemesis/writes.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

struct replay {
    const struct nemesis_record *records;
    struct experiment_step *steps; /* There is one for each played record. */
    bool *is_over;                 /* The record's fault has ended. */
};

static bool is_signal(enum experiment_action action)
{
    return step_type_of(action)->family == STEP_PROCESS;
}

/* Returns whether an ending step can move ahead of the other steps with the same time, as it will
 * if it becomes a `for`. It can if it is already first, or if they form one network change. */
static bool may_come_first(const struct replay *replay, size_t end)
{
    const struct experiment_step *steps = replay->steps;
    for (size_t i = end; i-- > 0 && steps[i].at_ns == steps[end].at_ns;)
        if (!step_changes_network(steps[i].action) || !step_changes_network(steps[end].action) ||
            step_is_ended_by(&steps[i], &steps[end]))
            return false;
    return true;
}

/* Moves a heal or clear into the faults that it ends. Returns false if it has to remain a step. */
static bool merge_network_end(struct replay *replay, size_t end)
{
    struct experiment_step *steps = replay->steps;
    bool merges = may_come_first(replay, end);
    for (size_t i = 0; i < end; i++)
        merges &= !step_is_setting(steps[i].action) || !step_is_ended_by(&steps[i], &steps[end]);
    for (size_t i = 0; i < end; i++) {
        if (replay->is_over[i] || !step_changes_network(steps[i].action) ||
            !step_is_ended_by(&steps[i], &steps[end]))
            continue;
        replay->is_over[i] = true;
        steps[i].for_ns = merges ? steps[end].at_ns - steps[i].at_ns : 0;
    }
    return merges;
}

/* Does the same for a resume or restart, if it exactly undoes the last signal to its nodes. */
static bool merge_node_end(struct replay *replay, size_t end)
{
    struct experiment_step *steps = replay->steps;
    node_set nodes = replay->records[end].nodes;
    for (size_t i = end; i-- > 0;) {
        if (!(nodes & replay->records[i].nodes) || !is_signal(steps[i].action))
            continue;
        if (!step_can_end(steps[end].action, steps[i].action) ||
            nodes != replay->records[i].nodes || step_alters_nodes(&steps[end]) ||
            steps[end].process[0] || steps[i].process[0] || !may_come_first(replay, end))
            return false;
        steps[i].for_ns = steps[end].at_ns - steps[i].at_ns;
        return true;
    }
    return false;
}

/* Returns whether the record has become the `for` of earlier steps. */
static bool merge(struct replay *replay, size_t index)
{
    const struct nemesis_record *record = &replay->records[index];
    struct experiment_step *step = &replay->steps[index], *fault = &replay->steps[record->fault];
    if (record->is_automatic) {
        replay->is_over[record->fault] = true;
        fault->for_ns = step->at_ns > fault->at_ns ? step->at_ns - fault->at_ns : NS_PER_MS;
        return true;
    }
    if (step_has_trigger(step) || record->is_skipped)
        return false;
    if (step_ends_by_name(step->action))
        return merge_network_end(replay, index);
    return step_ends_fault(step) && is_signal(step->action) && merge_node_end(replay, index);
}

/* A real step is always a little late, so it gets the time for which it was due. */
static uint64_t time_of(const struct nemesis_record *record, uint64_t start_ns,
                        bool has_simulated_time)
{
    uint64_t at_ns = record->played_ns - start_ns;
    uint64_t due_ns = record->origin_ns + record->step->at_ns - start_ns;
    if (has_simulated_time)
        return at_ns;
    if (record->done_ns && record->origin_ns && due_ns < at_ns && !step_has_trigger(record->step))
        at_ns = due_ns;
    return at_ns - at_ns % NS_PER_MS;
}

/* A triggered step gets the time at which it was played, and accepts its line from as early on as
 * it did in the run. In a simulation, exactly the same line has to fire it. */
static void keep_trigger(const struct nemesis_record *record, const struct experiment *experiment,
                         bool has_simulated_time, struct experiment_trigger *when)
{
    const struct nemesis_match *match = &record->match;
    uint64_t waited_ns = record->played_ns - match->armed_ns;
    when->early_ns = waited_ns - waited_ns % NS_PER_MS;
    if (record->is_skipped) {
        when->within_ns = 0;
    } else if (has_simulated_time) {
        when->early_ns = when->after_ns = record->played_ns - match->seen_ns;
        memcpy(when->node, experiment->cluster.nodes[match->writer], sizeof(when->node));
    }
}

/* Returns whether a step was played together with the triggered step before it. */
static bool follows_trigger(const struct nemesis_record *records, size_t index)
{
    const struct experiment_step *step = records[index].step;
    for (size_t i = index;
         !step_has_trigger(step) && i-- > 0 && records[i].step->at_ns == step->at_ns;)
        if (records[i].match.seen_ns)
            return true;
    return false;
}

/* Returns whether a step is aimed at what the step before it has started, such as a recovery. */
static bool follows_start(const struct nemesis_record *records, size_t index)
{
    const struct experiment_step *step = records[index].step;
    return index > 0 && step->disk.aim.during && records[index - 1].step->at_ns == step->at_ns;
}

static bool shares_instant(const struct nemesis_record *records, size_t index,
                           bool has_simulated_time)
{
    if (writes_find_adjoining(records, index))
        return true;
    return !has_simulated_time &&
           (follows_trigger(records, index) || follows_start(records, index));
}

/* Returns the planned length of a fault if the run ended before the step that ends it, or 0. */
static uint64_t find_planned_length(const struct nemesis_record *records, size_t count,
                                    size_t index)
{
    const struct experiment_step *fault = records[index].step;
    for (size_t i = index + 1; i < count; i++)
        if (!records[i].is_automatic && !records[i].is_not_replayed &&
            step_ends_entirely(records[i].step, fault))
            return records[i].played_ns || records[i].step->at_ns < fault->at_ns
                       ? 0
                       : records[i].step->at_ns - fault->at_ns;
    return 0;
}

/* A step with `until` always has an end, which must be within its limit. */
static void keep_planned_end(const struct nemesis_record *record, struct experiment_step *step)
{
    if (step->limit_ns && (!step->for_ns || step->for_ns >= step->limit_ns))
        step->for_ns = record->step->for_ns;
}

void replay_timeline(const struct nemesis_record *records, size_t record_count, uint64_t start_ns,
                     bool has_simulated_time, struct experiment *experiment)
{
    const struct experiment_step *planned = experiment->steps;
    size_t planned_count = experiment->step_count;
    struct experiment_step *steps =
        memory_allocate_zeroed(record_count + planned_count + 1, sizeof(*steps));
    bool *is_merged = memory_allocate_zeroed(2 * record_count + 1, sizeof(bool));
    struct replay replay = {records, steps, is_merged + record_count};
    uint64_t last_ns = 0, shift_ns = 0, aimed_ns = 0, waited_until_ns = 0;
    size_t played = 0;
    for (; played < record_count && records[played].played_ns && !records[played].step->is_final;
         played++) {
        const struct nemesis_record *record = &records[played];
        if (record->is_not_replayed) {
            is_merged[played] = replay.is_over[played] = true;
            steps[played] = (struct experiment_step){.at_ns = last_ns, .action = EXPERIMENT_RUN};
            continue;
        }
        uint64_t at_ns = time_of(record, start_ns + record->halted_ns, has_simulated_time);
        at_ns = at_ns > aimed_ns ? at_ns - aimed_ns : 0;
        if (shares_instant(records, played, has_simulated_time))
            at_ns = last_ns;
        /* A check of the leader must go to whichever node leads in the replay. */
        steps[played] = record->is_skipped || step_is_check(record->step->action) ? *record->step
                                                                                  : *record->named;
        if (step_has_trigger(record->step))
            keep_trigger(record, experiment, has_simulated_time, &steps[played].when);
        steps[played].at_ns = last_ns = at_ns > last_ns ? at_ns : last_ns;
        steps[played].for_ns =
            record->is_skipped || (record->already_down && !step_can_lose_data(record->step))
                ? record->step->for_ns
                : 0;
        is_merged[played] = merge(&replay, played);
        /* A heal that has overtaken a wait will do so again, so its fault keeps its length. */
        if (record->is_automatic && record->played_ns < waited_until_ns &&
            step_changes_network(record->step->action))
            steps[record->fault].for_ns = records[record->fault].step->for_ns;
        if (steps[played].disk.aim.during)
            waited_until_ns = record->done_ns;
        /* These steps will wait in the replay too, and postpone the later steps again. */
        if (steps[played].disk.aim.during || step_replaces_pods(steps[played].action))
            aimed_ns += record->postponed_ns - record->postponed_ns % NS_PER_MS;
        else if (record->is_external && record->done_ns >= record->played_ns + NEMESIS_LATE_NS)
            aimed_ns += (record->done_ns - record->played_ns) / NS_PER_MS * NS_PER_MS;
        else
            shift_ns += record->postponed_ns;
    }
    experiment->duration_ns += has_simulated_time ? shift_ns : shift_ns - shift_ns % NS_PER_MS;
    /* If the run has ended early, the faults that were still active keep their planned lengths. */
    for (size_t i = played; i < record_count; i++)
        if (records[i].is_automatic && !replay.is_over[records[i].fault])
            steps[records[i].fault].for_ns = records[records[i].fault].step->for_ns;
    for (size_t i = 0; i < played; i++)
        if (!steps[i].for_ns && !replay.is_over[i])
            steps[i].for_ns = find_planned_length(records, record_count, i);
    experiment->steps = steps;
    experiment->step_count = 0;
    for (size_t i = 0; i < played; i++) {
        keep_planned_end(&records[i], &steps[i]);
        uint64_t end_ns = steps[i].at_ns + steps[i].for_ns;
        end_ns += is_merged[i] || steps[i].for_ns || step_ends_fault(&steps[i]) ? 0 : NS_PER_MS;
        if (end_ns > experiment->duration_ns)
            experiment->duration_ns = end_ns;
        if (!is_merged[i])
            steps[experiment->step_count++] = steps[i];
    }
    for (size_t i = 0; i < planned_count; i++)
        if (planned[i].is_final)
            steps[experiment->step_count++] = planned[i];
    free(is_merged);
}
