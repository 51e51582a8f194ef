/* Compares a run with its control run, and discounts the failures of a broken test. */
#include "chaos/verdict/shortfalls.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/plain.h"

/* One check that works is enough for "checks pass" to fail. The same holds for crashes. */
static uint64_t find_broken_parts(const struct run_result *result)
{
    uint64_t broken = 0, working = 0;
    for (size_t i = 0; i < result->suspect_count; i++)
        *(result->suspects[i].is_broken ? &broken : &working) |= result->suspects[i].part;
    return broken & ~(working & (TEST_CHECK | TEST_JOB));
}

static void change(struct result_expectation *item, enum check_cause cause, const char *before)
{
    struct text summary = {0};
    text_append(&summary, "%s%s", before, text_get(&item->summary));
    text_free(&item->summary);
    item->summary = summary;
    item->cause = cause;
    item->has_violation = cause == CAUSE_VIOLATION;
    item->verdict = item->has_violation ? CHECK_FAIL : CHECK_UNKNOWN;
}

void verdict_discount_broken(struct run_result *result)
{
    uint64_t broken = find_broken_parts(result);
    for (size_t i = 0; i < result->suspect_count; i++) {
        const struct test_suspect *suspect = &result->suspects[i];
        if (suspect->part == TEST_HOST) { /* Any other error is probably its consequence. */
            text_clear(&result->run_error);
            text_clear(&result->run_error_summary);
        }
        if (suspect->is_broken) {
            run_result_set_error(result, text_get(&suspect->reason));
            result->run_error_cause = CAUSE_BROKEN_TEST;
        }
    }
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].verdict == CHECK_FAIL &&
            result->expectations[i].dependencies & broken)
            change(&result->expectations[i], CAUSE_BROKEN_TEST,
                   "not counted, because the test is broken: ");
}

static bool is_open(const struct test_suspect *suspect)
{
    return !suspect->is_broken && !suspect->is_doubtful && !suspect->needs_fault;
}

uint64_t verdict_open_suspects(const struct run_result *result)
{
    uint64_t parts = 0;
    for (size_t i = 0; i < result->suspect_count; i++)
        parts |= is_open(&result->suspects[i]) ? result->suspects[i].part : 0;
    return find_broken_parts(result) & TEST_HOST ? 0 : parts & ~find_broken_parts(result);
}

static bool has_suspect(const struct run_result *control, const struct test_suspect *wanted,
                        bool needs_same_status)
{
    for (size_t i = 0; i < control->suspect_count; i++) {
        const struct test_suspect *suspect = &control->suspects[i];
        if (suspect->part == wanted->part && suspect->id == wanted->id &&
            (!needs_same_status || suspect->status == wanted->status))
            return true;
    }
    return false;
}

bool verdict_control_fails(const struct run_result *result, const struct run_result *control)
{
    for (size_t i = 0; i < result->suspect_count; i++)
        if (is_open(&result->suspects[i]) && has_suspect(control, &result->suspects[i], true))
            return true;
    return false;
}

/* A client that works without faults leaves no excuse for a cluster that never served it. */
static void trust_client(struct run_result *result)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        struct result_expectation *item = &result->expectations[i];
        if (!item->doubts_client)
            continue;
        text_clear(&item->summary);
        change(item, CAUSE_VIOLATION,
               "the cluster serves without faults, but did not serve in time after them");
    }
}

bool verdict_needs_baseline(const struct run_result *result)
{
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].needs_baseline)
            return true;
    return false;
}

bool verdict_apply_control(struct run_result *result, const struct run_result *control,
                           const struct run_result *bare)
{
    bool had_doubt = verdict_open_suspects(result) & TEST_CLIENT, has_failed = false;
    bool has_finished = control->is_complete && (!control->run_error.length ||
                                                 control->run_error_cause == CAUSE_BROKEN_TEST);
    for (size_t i = 0; i < result->suspect_count; i++) {
        struct test_suspect *suspect = &result->suspects[i];
        if (!is_open(suspect) || !has_suspect(control, suspect, true) ||
            (bare && suspect->part != TEST_RUN_STEP && !has_suspect(bare, suspect, false)))
            continue;
        has_failed = true;
        suspect->is_doubtful = suspect->may_need_fault;
        suspect->is_broken = !suspect->may_need_fault;
        if (suspect->is_doubtful)
            plain_append_line(&result->warnings, "%s", text_get(&suspect->reason));
    }
    for (size_t i = 0; has_finished && i < result->expectation_count; i++)
        if (result->expectations[i].needs_baseline)
            shortfalls_decide(&result->expectations[i], control->baseline);
    const char *outcome = has_failed ? "fail" : has_finished ? "pass" : "cannot run";
    result->control = json_pack("{s:s, s:s?}", "verdict", outcome, "directory",
                                has_failed ? text_get(&control->directory) : NULL);
    if (has_failed)
        text_append(&result->notes, "control: the same failure occurs without faults; see %s\n",
                    text_get(&control->directory));
    else if (has_finished && !verdict_open_suspects(result))
        text_append(&result->notes,
                    "control: a run without the faults has provided the baseline\n");
    else if (has_finished)
        text_append(&result->notes, "control: this does not happen without the faults%s\n",
                    result->thread_stalls ? " and thread stalls" : "");
    else
        plain_append_line(
            &result->warnings,
            "the control run without faults did not finish, so the test itself may be "
            "broken: %s",
            run_result_describe_error(control));
    if (had_doubt && has_finished && !(find_broken_parts(result) & TEST_CLIENT))
        trust_client(result);
    verdict_discount_broken(result);
    return has_failed;
}
