#include "chaos/verdict/stalls.h"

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
        text_append(&item->summary, "%s", text_get(&first->summary));
        text_clear(&item->log);
        text_append(&item->log, "%s", text_get(&first->log));
    }
}
