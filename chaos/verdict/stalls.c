#include "chaos/verdict/stalls.h"

#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/experiment/experiment.h"
#include "chaos/verdict/input.h"
#include "chaos/verdict/verdict.h"

static bool has_waited_in_vain(const struct nemesis_record *record)
{
    return record->needed_extra_time && !record->played_ns;
}

static bool may_show_race(const struct nemesis_record *record)
{
    return record->proof == NEMESIS_UNPROVED &&
           (step_starts_nodes(record->step->action) ||
            (step_is_own_command(record->step) && !record->commands));
}

void verdict_blame_stalls(const struct observations *observed, struct run_result *result)
{
    bool is_late = observed->started_late;
    if (!observed->thread_stalls || !result->duration_ns ||
        result->run_error_cause == CAUSE_BROKEN_TEST || verdict_of_run(result) == VERDICT_FAIL)
        return;
    for (size_t i = 0; i < observed->record_count; i++) {
        if (has_waited_in_vain(&observed->records[i]) ||
            (result->blocking_steps.length && may_show_race(&observed->records[i])))
            return;
        is_late |= observed->records[i].needed_extra_time;
    }
    if (is_late)
        run_result_set_error(result, observed->started_late
                                         ? "the cluster became ready only after its time limit"
                                         : "a step succeeded only after its time limit");
    if (verdict_of_run(result) == VERDICT_CANNOT_RUN && !verdict_is_untested(result))
        result->run_error_cause = CAUSE_MACHINE_STALL;
}

const char *verdict_find_stall_effect(const struct run_result *result)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    if (!result->thread_stalls || outcome == VERDICT_FAIL || result->crashes ||
        result->ends_in_outage || result->has_lost_data)
        return NULL;
    if (outcome == VERDICT_CANNOT_RUN)
        return result->run_error_cause == CAUSE_MACHINE_STALL ? run_result_describe_error(result)
                                                              : NULL;
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].cause == CAUSE_MACHINE_STALL)
            return text_get(&result->expectations[i].summary);
    return NULL;
}

void verdict_keep_races(struct run_result *result, const struct run_result *stalled)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        struct result_expectation *item = &result->expectations[i];
        const struct result_expectation *first = run_result_find(stalled, text_get(&item->text));
        if (!first || !first->may_be_race || item->verdict == CHECK_FAIL)
            continue;
        item->verdict = first->verdict;
        item->cause = first->cause;
        item->may_be_race = true;
        item->needs_baseline = item->is_waived = false;
        text_clear(&item->summary);
        text_clear(&item->headline);
        text_append(&item->summary, "%s", text_get(&first->summary));
        text_clear(&item->log);
        text_append(&item->log, "%s", text_get(&first->log));
    }
}

/* A run without faults has no phases and starts no deadline. It is too slow if it misses a share
 * as a whole, or answers nothing for longer than the deadline. */
static bool is_too_slow(struct experiment_expectation expectation, const struct history *history,
                        const struct check_timeline *timeline)
{
    if (expectation_is_share(&expectation)) {
        struct check_result found;
        expectation.phase = EXPERIMENT_PHASE_ALL;
        if (expectation.side != EXPERIMENT_SIDE_NODE)
            expectation.side = EXPERIMENT_SIDE_ALL;
        checker_run(checker_begin(&expectation, history, timeline), &found);
        bool fails = found.cause == CAUSE_VIOLATION || found.cause == CAUSE_MACHINE_STALL;
        check_result_free(&found);
        return fails;
    }
    for (size_t i = 0, first = 0; i < history->count; i++) {
        if (history_is_answered(&history->operations[i]))
            first = i + 1;
        else if (history->operations[i].invoke_ns >
                 history->operations[first].invoke_ns + expectation.within_ns)
            return true;
    }
    return false;
}

static bool is_about_exit(const struct check_timeline *timeline,
                          const struct result_violation *violation)
{
    for (size_t i = 0; i < timeline->crash_count; i++)
        if (timeline->crashes[i].at_ns <= timeline->start_ns + (uint64_t)violation->time_ns &&
            strcmp(timeline->nodes[timeline->crashes[i].node], text_get(&violation->node)) == 0)
            return true;
    return false;
}

static int rank_crash(const struct nemesis_exit *exit)
{
    return exit->has_segfaulted ? 2 : exit->has_aborted;
}

static void note_crashes(const struct experiment *experiment, const struct observations *observed,
                         struct run_result *result)
{
    const struct nemesis_exit *worst = NULL;
    for (size_t i = 0; i < observed->exit_count; i++) {
        const struct nemesis_exit *exit = &observed->exits[i];
        if (exit->excused)
            continue;
        if (exit->reports_no_quorum)
            result->quorum_exits++;
        else if (!worst || rank_crash(exit) > rank_crash(worst))
            worst = exit;
    }
    result->has_segfault = worst ? worst->has_segfaulted : observed->start_has_segfaulted;
    result->has_abort = worst ? worst->has_aborted : observed->start_has_aborted;
    if (worst)
        text_append(&result->worst_crash, "%s %s", experiment->cluster.nodes[worst->node],
                    worst->what);
    else if (result->has_segfault || result->has_abort)
        text_append(&result->worst_crash, "%s", text_get(&observed->start_crash));
}

void verdict_note_overload(const struct experiment *experiment, const struct observations *observed,
                           struct run_result *result)
{
    note_crashes(experiment, observed, result);
    if (!observed->periods || !observed->periods->stall_count ||
        result->crashes > result->quorum_exits)
        return;
    struct verdict_input input = verdict_input_create(&experiment->cluster, observed);
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        const struct history *history =
            expectation->of_probes ? observed->probes : observed->history;
        const struct expectation_type *type = expectation_type_of(expectation->kind);
        struct result_expectation *item = &result->expectations[i];
        if (type->input == INPUT_TRAFFIC)
            continue; /* Slow responses in a control run say nothing about a silent link. */
        bool has_deadline = !expectation->at_most &&
                            (type->demand == DEMAND_PROGRESS || type->demand == DEMAND_RECOVERY);
        if (result->crashes) /* A node that has exited also fails to serve. */
            item->may_be_overload =
                has_deadline || type->input == INPUT_PROCESSES ||
                (type->demand == DEMAND_EVENTUAL_SERVICE && !result->has_lost_data) ||
                (type->demand == DEMAND_WITHDRAWAL &&
                 is_about_exit(&input.timeline, &item->violation));
        else if (has_deadline && input.timeline.last_fault_ns)
            item->may_be_overload = !result->ends_in_outage;
        else if (has_deadline && history)
            item->may_be_overload = is_too_slow(*expectation, history, &input.timeline);
    }
    verdict_input_free(&input);
}

bool verdict_suspects_overload(const struct run_result *result)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].may_be_overload &&
            result->expectations[i].verdict == CHECK_FAIL)
            return true;
    return false;
}

void verdict_blame_overload(struct run_result *result, const struct run_result *control)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        struct result_expectation *item = &result->expectations[i];
        const struct result_expectation *other = run_result_find(control, text_get(&item->text));
        if (!item->may_be_overload || item->verdict != CHECK_FAIL ||
            !(result->crashes ? control->quorum_exits : other && other->may_be_overload))
            continue;
        item->verdict = CHECK_UNKNOWN;
        item->cause = CAUSE_MACHINE_STALL;
        item->has_violation = false;
        text_clear(&item->headline);
        text_append(
            &item->summary,
            "; the machine was overloaded, and the control run shows the same without the faults");
    }
}

void verdict_warn_of_overload(const struct observations *observed, struct run_result *result)
{
    if (observed->stalled_ns && verdict_of_run(result) != VERDICT_PASS)
        text_append(&result->warnings,
                    "the machine was overloaded and stalled the run for %.2f s in total: if the "
                    "result depends on timing, repeat the run on a less busy machine\n",
                    checker_seconds(observed->stalled_ns));
}
