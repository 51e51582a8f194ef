#include "chaos/verdict/regression.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "chaos/verdict/verdict.h"

static bool has_recorded_failure(const struct run_result *result,
                                 const struct experiment_failure *recorded)
{
    const struct result_expectation *found =
        recorded->expectation ? run_result_find_failure(result, recorded->expectation) : NULL;
    return found && strcmp(text_get(&found->violation.kind), recorded->kind) == 0 &&
           found->violation.status == recorded->status;
}

struct experiment_failure regression_record(const struct run_result *result,
                                            const struct experiment_failure *recorded)
{
    const struct result_expectation *found = run_result_find_failure(result, NULL);
    if (!found || has_recorded_failure(result, recorded))
        return *recorded;
    struct experiment_failure failure = {
        .is_recorded = true, .expectation = found->text.data, .status = found->violation.status};
    snprintf(failure.kind, sizeof(failure.kind), "%s", text_get(&found->violation.kind));
    return failure;
}

void regression_compare(struct run_result *result, const struct experiment_failure *recorded)
{
    if (!recorded->expectation || verdict_of_run(result) != VERDICT_FAIL ||
        has_recorded_failure(result, recorded))
        return;
    result->is_different_failure = true;
    text_append(&result->warnings,
                "this is a different failure: the file records %s violation of '%s'\n",
                run_result_find_failure(result, recorded->expectation) ? "another kind of" : "a",
                recorded->expectation);
}

bool regression_is_open(const struct run_result *first)
{
    enum verdict_outcome outcome = verdict_of_run(first);
    return outcome == VERDICT_PASS || outcome == VERDICT_UNKNOWN || verdict_is_untested(first);
}

/* Returns why a run without a verdict casts doubt on the system, or NULL. */
static const char *find_doubt(const struct run_result *run)
{
    if ((run->run_error.length && run->run_error_cause != CAUSE_DRAWN_FAULTS) ||
        !run->expectation_count)
        return run->run_error_summary.length ? text_get(&run->run_error_summary)
                                             : run_result_describe_error(run);
    if (run->blocking_steps.length)
        return text_get(&run->blocking_steps);
    for (size_t i = 0; i < run->expectation_count; i++) {
        const struct result_expectation *item = &run->expectations[i];
        if (item->verdict != CHECK_PASS && item->cause != CAUSE_DRAWN_FAULTS &&
            item->cause != CAUSE_EXPERIMENT &&
            (item->cause != CAUSE_MACHINE_STALL || item->may_be_race))
            return text_get(&item->summary);
    }
    return NULL;
}

/* Returns the emptied summary. */
static struct text *overrule(struct result_expectation *item, enum check_verdict verdict,
                             enum check_cause cause)
{
    item->is_checked = true;
    item->verdict = verdict;
    item->cause = cause;
    text_clear(&item->summary);
    text_clear(&item->headline);
    return &item->summary;
}

/* The evidence refers to the variation's history, so it is left there. */
static void adopt_failure(struct run_result *first, const struct result_expectation *failed)
{
    const struct result_expectation *known = run_result_find(first, text_get(&failed->text));
    size_t index = known ? (size_t)(known - first->expectations) : first->expectation_count++;
    if (!known) {
        first->expectations = memory_resize(first->expectations, index + 1, sizeof(*known));
        first->expectations[index] = (struct result_expectation){0};
        text_append(&first->expectations[index].text, "%s", text_get(&failed->text));
    }
    struct result_expectation *item = &first->expectations[index];
    text_append(overrule(item, CHECK_FAIL, failed->cause), "in variation %" PRIu64 ", %s",
                first->variations.runs, text_get(&failed->summary));
    text_clear(&item->log);
    text_append(&item->log, "%s", text_get(&failed->log));
    item->subject = failed->subject;
    item->has_violation = failed->has_violation;
    result_violation_free(&item->violation);
    item->violation = result_violation_copy(&failed->violation);
}

bool regression_add(struct run_result *first, const struct run_result *variation)
{
    struct result_variations *counts = &first->variations;
    enum verdict_outcome outcome = verdict_of_run(variation);
    const char *doubt = counts->has_doubt ? NULL : find_doubt(variation);
    assert(counts->runs < counts->planned && !counts->failures);
    counts->runs++;
    counts->passes += outcome == VERDICT_PASS;
    if (outcome == VERDICT_FAIL) {
        counts->failures++;
        first->crashes += variation->crashes;
        first->has_lost_data |= variation->has_lost_data;
        for (size_t i = 0; i < variation->expectation_count; i++)
            if (variation->expectations[i].verdict == CHECK_FAIL)
                adopt_failure(first, &variation->expectations[i]);
        text_clear(&first->again);
        text_append(&first->again, "%s", text_get(&variation->again));
    } else if (doubt) {
        counts->has_doubt = true;
        for (size_t i = 0; i < first->expectation_count; i++)
            text_append(overrule(&first->expectations[i], CHECK_UNKNOWN, CAUSE_ABORTED),
                        "variation %" PRIu64 " has no verdict: %.*s", counts->runs,
                        (int)strcspn(doubt, "\n"), doubt);
    } else {
        return false;
    }
    text_clear(&counts->directory);
    text_append(&counts->directory, "%s", text_get(&variation->directory));
    return true;
}

void regression_waive_others(struct run_result *first, const char *required)
{
    for (size_t i = 0; i < first->expectation_count; i++) {
        struct result_expectation *item = &first->expectations[i];
        if ((item->cause == CAUSE_DRAWN_FAULTS || item->cause == CAUSE_EXPERIMENT) &&
            strcmp(text_get(&item->text), required) != 0) {
            text_append(overrule(item, CHECK_PASS, CAUSE_NONE),
                        "not tested by this run, and optional in a shrunk file");
            item->is_waived = true;
        }
    }
}

static void summarize(struct result_variations *counts)
{
    uint64_t undecided = counts->runs - counts->passes - counts->failures;
    text_append(&counts->summary, "%" PRIu64 " of %" PRIu64 " run%s failed", counts->failures,
                counts->runs, counts->runs == 1 ? "" : "s");
    if (counts->recorded_runs)
        text_append(&counts->summary, "; %" PRIu64 " in %" PRIu64 " did before",
                    counts->recorded_failures, counts->recorded_runs);
    else if (!counts->failures)
        text_append(&counts->summary, "; the earlier rate was not measured");
    if (undecided)
        text_append(&counts->summary, "; %" PRIu64 " had no verdict", undecided);
    if (counts->directory.length)
        text_append(&counts->summary, "; see %s", text_get(&counts->directory));
}

/* Returns whether an unfixed failure would pass all these runs more than once in 20 times. */
static bool may_have_missed(const struct result_variations *counts)
{
    if (!counts->recorded_runs)
        return false;
    double chance = 1, rate = (double)counts->recorded_failures / (double)counts->recorded_runs;
    for (uint64_t i = 0; i < counts->runs; i++)
        chance *= 1 - rate;
    return chance > 0.05;
}

void regression_conclude(struct run_result *first)
{
    struct result_variations *counts = &first->variations;
    summarize(counts);
    if (!counts->failures && counts->runs < counts->planned) {
        run_result_set_error(first, "interrupted before all variations had run");
        return;
    }
    if (counts->failures || counts->has_doubt)
        return;
    bool suffices = 4 * counts->passes >= counts->planned,
         excuses = suffices && (verdict_is_untested(first) || !find_doubt(first));
    for (size_t i = 0; i < first->expectation_count; i++) {
        struct result_expectation *item = &first->expectations[i];
        if (!suffices && item->verdict == CHECK_PASS)
            text_append(overrule(item, CHECK_UNKNOWN, CAUSE_EXPERIMENT),
                        "only %" PRIu64 " of %" PRIu64
                        " variations had a verdict: lengthen the run or its faults",
                        counts->passes, counts->runs);
        else if (excuses && item->verdict != CHECK_PASS)
            text_append(overrule(item, CHECK_PASS, CAUSE_NONE),
                        "the first run did not test this, but it held in %" PRIu64
                        " of the variations",
                        counts->passes);
    }
    if (excuses) {
        text_clear(&first->run_error);
        first->run_error_cause = CAUSE_NONE;
    }
    if (may_have_missed(counts))
        text_append(&first->warnings,
                    "the recorded failure occurred in %" PRIu64 " of %" PRIu64 " runs, so %" PRIu64
                    " variation%s may have missed it: raise --variations\n",
                    counts->recorded_failures, counts->recorded_runs, counts->runs,
                    counts->runs == 1 ? "" : "s");
}
