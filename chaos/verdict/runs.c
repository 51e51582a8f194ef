#include "chaos/verdict/runs.h"

#include <stdlib.h>

#include "chaos/verdict/causes.h"
#include "chaos/verdict/regression.h"
#include "chaos/verdict/stalls.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/array.h"
#include "proxy/base/plain.h"

void verdict_add_run(struct verdict_runs *runs, enum run_purpose purpose, struct run_result result)
{
    runs->is_done[purpose] = true;
    if (purpose == RUN_VARIATIONS)
        ARRAY_APPEND(runs->variations, runs->variation_count, result);
    else
        runs->results[purpose] = result;
}

void verdict_runs_free(struct verdict_runs *runs)
{
    for (size_t i = 0; i < RUN_VARIATIONS; i++)
        run_result_free(&runs->results[i]);
    for (size_t i = 0; i < runs->variation_count; i++)
        run_result_free(&runs->variations[i]);
    free(runs->variations);
    text_free(&runs->differences);
}

/* ---- combining ------------------------------------------------------------------------------- */

/* The failure stands, whatever has happened in the second run. */
static void apply_repeat(struct run_result *result, const struct verdict_runs *runs)
{
    const struct run_result *second = &runs->results[RUN_REPEAT];
    result->repeatable = json_incref(second->as_recorded);
    if (!second->as_recorded)
        plain_append_line(&result->warnings, "the failure could not be run a second time: %s",
                          run_result_describe_error(second));
    else if (json_is_true(second->as_recorded))
        text_append(&result->notes,
                    "history: identical in two runs, so the failure is repeatable\n");
    else
        text_append(
            &result->warnings,
            "the failure is not repeatable: the run in the subdirectory " RUNS_REPEAT_DIRECTORY
            " has another history, and its verdict is '%s'; %s\n",
            verdict_outcome_name(verdict_of_run(second)), text_get(&runs->differences));
}

static void apply_variations(struct run_result *result, const struct verdict_runs *runs)
{
    const struct verdict_plan *plan = &runs->plan;
    result->variations = (struct result_variations){.planned = plan->variations,
                                                    .recorded_runs = plan->recorded.runs,
                                                    .recorded_failures = plan->recorded.failures};
    for (size_t i = 0; i < runs->variation_count; i++)
        regression_add(result, &runs->variations[i]);
    if (plan->required)
        regression_waive_others(result, plan->required);
    regression_conclude(result);
}

/* Combines the runs that come before the one with this purpose. */
static struct run_result combine_before(const struct verdict_runs *runs, enum run_purpose end)
{
    const struct run_result *results = runs->results;
    bool is_replaced = runs->is_done[RUN_WITHOUT_STALLS];
    struct run_result result =
        run_result_copy(&results[is_replaced ? RUN_WITHOUT_STALLS : RUN_FIRST]);
    if (is_replaced) {
        plain_append_line(
            &result.warnings,
            "this run replaces one with thread stalls, which is in " RUNS_STALLED_DIRECTORY ": %s",
            verdict_find_stall_effect(&results[RUN_FIRST]));
        verdict_keep_races(&result, &results[RUN_FIRST]);
    }
    if (end > RUN_REPEAT && runs->is_done[RUN_REPEAT])
        apply_repeat(&result, runs);
    if (end > RUN_BARE_CONTROL && runs->is_done[RUN_CONTROL] &&
        verdict_apply_control(&result, &results[RUN_CONTROL],
                              runs->is_done[RUN_BARE_CONTROL] ? &results[RUN_BARE_CONTROL] : NULL))
        run_result_show_environment(&result);
    if (end > RUN_BARE_CONTROL && runs->is_done[RUN_CONTROL])
        verdict_blame_overload(&result, &results[RUN_CONTROL]);
    return result;
}

/* ---- planning -------------------------------------------------------------------------------- */

/* Without faults, a failed check or command is the result of the experiment. */
static bool needs_control(const struct verdict_plan *plan, const struct run_result *result)
{
    uint64_t parts = verdict_open_suspects(result);
    if (parts & TEST_START || (plan->has_faults && verdict_suspects_overload(result)))
        return true;
    return plan->has_faults ? parts || verdict_needs_baseline(result)
                            : plan->has_run_steps && parts & (TEST_CLIENT | TEST_COMMAND);
}

/* `result` combines the runs before this one. */
static bool is_needed(const struct verdict_runs *runs, enum run_purpose purpose,
                      const struct run_result *result)
{
    const struct verdict_plan *plan = &runs->plan;
    switch (purpose) {
    case RUN_WITHOUT_STALLS:
        return verdict_find_stall_effect(result) != NULL;
    case RUN_REPEAT:
        return result->record && !result->repeatable && verdict_of_run(result) == VERDICT_FAIL &&
               !causes_are_known(plan->known_causes, result);
    case RUN_CONTROL:
        return needs_control(plan, result);
    case RUN_BARE_CONTROL:
        return plan->has_run_steps && verdict_open_suspects(result) != TEST_RUN_STEP &&
               verdict_control_fails(result, &runs->results[RUN_CONTROL]);
    default:
        return plan->variations && regression_is_open(result);
    }
}

static bool is_due(const struct verdict_runs *runs, enum run_purpose purpose)
{
    struct run_result result = combine_before(runs, purpose);
    bool needed = !runs->plan.is_adopted && is_needed(runs, purpose, &result);
    run_result_free(&result);
    return needed;
}

enum run_purpose verdict_next_run(const struct verdict_runs *runs)
{
    enum run_purpose purpose = RUN_NONE;
    while (purpose > RUN_FIRST && !runs->is_done[purpose - 1])
        purpose--;
    while (purpose > RUN_FIRST && purpose < RUN_NONE && !is_due(runs, purpose))
        purpose++;
    return purpose;
}

/* A replay whose variations were due is no pass without them. */
struct run_result verdict_combine(const struct verdict_runs *runs)
{
    struct run_result result = combine_before(runs, RUN_VARIATIONS);
    if (is_due(runs, RUN_VARIATIONS))
        apply_variations(&result, runs);
    regression_compare(&result, &runs->plan.recorded);
    return result;
}
