/* Compares a run with its control run, and discounts the failures of a broken test. */
#include "chaos/verdict/message.h"
#include "chaos/verdict/shortfalls.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/plain.h"

/* This is what a control run says about one suspect. */
enum trial {
    TRIAL_UNFINISHED, /* The control run was cut short, or cannot be trusted. */
    TRIAL_NOT_TRIED,  /* It has finished without running the suspect. */
    TRIAL_PASSED,
    TRIAL_OTHER_FAILURE,
    TRIAL_SAME_FAILURE,
};

/* One check that works is enough for "checks pass" to fail. The same holds for crashes. */
static uint64_t find_parts(const struct run_result *result, bool needs_proof)
{
    uint64_t broken = 0, working = 0;
    for (size_t i = 0; i < result->suspect_count; i++) {
        const struct test_suspect *suspect = &result->suspects[i];
        bool is_broken = suspect->is_broken || (suspect->may_be_broken && !needs_proof);
        *(is_broken ? &broken : &working) |= suspect->part;
    }
    return broken & ~(working & (TEST_CHECK | TEST_JOB));
}

static uint64_t find_broken_parts(const struct run_result *result)
{
    return find_parts(result, true);
}

uint64_t verdict_unproved_parts(const struct run_result *result)
{
    return find_parts(result, false);
}

static void change(struct result_expectation *item, enum check_cause cause, const char *before)
{
    struct text summary = {0};
    text_append(&summary, "%s%s", before, text_get(&item->summary));
    text_free(&item->summary);
    item->summary = summary;
    text_clear(&item->headline);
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
    return !suspect->is_broken && !suspect->may_be_broken && !suspect->needs_fault;
}

uint64_t verdict_open_suspects(const struct run_result *result)
{
    uint64_t parts = 0;
    for (size_t i = 0; i < result->suspect_count; i++)
        parts |= is_open(&result->suspects[i]) ? result->suspects[i].part : 0;
    return find_broken_parts(result) & TEST_HOST ? 0 : parts & ~find_broken_parts(result);
}

static bool has_finished(const struct run_result *control)
{
    return control->is_complete &&
           (!control->run_error.length || control->run_error_cause == CAUSE_BROKEN_TEST);
}

static bool has_succeeded(const struct run_result *control, const struct test_suspect *suspect)
{
    for (size_t i = 0; i < json_array_size(control->succeeded_steps); i++)
        if ((uint64_t)json_integer_value(json_array_get(control->succeeded_steps, i)) ==
            suspect->id)
            return true;
    return !(suspect->part & (TEST_CHECK | TEST_RUN_STEP)); /* The other parts always run. */
}

static enum trial find_trial(const struct run_result *control, const struct test_suspect *suspect)
{
    bool has_failed = false;
    for (size_t i = 0; i < control->suspect_count; i++) {
        const struct test_suspect *other = &control->suspects[i];
        if (other->part != suspect->part || other->id != suspect->id)
            continue;
        if (other->status == suspect->status &&
            (other->part != TEST_CHECK || !other->needs_fault) &&
            message_is_same(text_get(&suspect->message), text_get(&other->message)))
            return control->saw_leftovers ? TRIAL_UNFINISHED : TRIAL_SAME_FAILURE;
        has_failed = true;
    }
    if (!has_finished(control) || (has_failed && control->saw_leftovers))
        return TRIAL_UNFINISHED;
    if (has_failed)
        return TRIAL_OTHER_FAILURE;
    return has_succeeded(control, suspect) ? TRIAL_PASSED : TRIAL_NOT_TRIED;
}

/* A `run` step may prepare the test, or may be a fault. Without the steps that prepare it, a broken
 * part may fail in any way. */
static enum trial combine_trials(const struct run_result *control, const struct run_result *bare,
                                 const struct test_suspect *suspect)
{
    enum trial trial = find_trial(control, suspect);
    if (trial != TRIAL_SAME_FAILURE || !bare || suspect->part == TEST_RUN_STEP)
        return trial;
    trial = find_trial(bare, suspect);
    return trial == TRIAL_OTHER_FAILURE ? TRIAL_SAME_FAILURE : trial;
}

bool verdict_control_fails(const struct run_result *result, const struct run_result *control)
{
    for (size_t i = 0; i < result->suspect_count; i++)
        if (is_open(&result->suspects[i]) &&
            find_trial(control, &result->suspects[i]) == TRIAL_SAME_FAILURE)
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
        text_clear(&item->headline);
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

static void note_trial(struct run_result *result, const struct test_suspect *suspect,
                       enum trial trial, const struct run_result *control)
{
    if (trial != TRIAL_NOT_TRIED && trial != TRIAL_OTHER_FAILURE)
        return;
    text_append(&result->notes, "control: the %s",
                suspect->part == TEST_CHECK ? "check"
                : suspect->part == TEST_JOB ? "service"
                                            : "command");
    if (suspect->line)
        text_append(&result->notes, " on line %u", (unsigned)suspect->line);
    if (trial == TRIAL_NOT_TRIED)
        text_append(&result->notes, " was not tried without the faults\n");
    else
        text_append(
            &result->notes,
            " fails in another way without the faults, so the test may be broken too; see %s\n",
            text_get(&control->directory));
}

static void warn_of_unfinished(struct run_result *result, const struct run_result *control)
{
    if (has_finished(control))
        text_append(&result->warnings,
                    "the control run without faults has failed too, but may not have seen the "
                    "project as the first run did, so the test itself may be broken\n");
    else
        plain_append_line(&result->warnings,
                          "the control run without faults %s, so the test itself may be broken: %s",
                          control->was_refused ? "was not tried" : "did not finish",
                          run_result_describe_error(control));
}

/* `trials` has a bit for each trial that some suspect has had. */
static void summarize(struct run_result *result, unsigned trials, const struct run_result *control,
                      const struct run_result *bare)
{
    bool has_failed = trials >> TRIAL_SAME_FAILURE & 1;
    bool is_unfinished =
        trials ? trials >> TRIAL_UNFINISHED & 1 : !has_finished(control) && !control->quorum_exits;
    bool keeps_files = has_failed || trials >> TRIAL_OTHER_FAILURE & 1;
    bool lacks_answer = is_unfinished || trials >> TRIAL_NOT_TRIED & 1;
    const char *outcome = has_failed ? "fail" : lacks_answer ? "cannot run" : "pass";
    result->control = json_pack("{s:s, s:s?}", "verdict", outcome, "directory",
                                keeps_files ? text_get(&control->directory) : NULL);
    if (has_failed)
        text_append(&result->notes, "control: the same failure occurs without faults; see %s\n",
                    text_get(&control->directory));
    else if (is_unfinished)
        warn_of_unfinished(result, bare ?: control);
    else if (!trials)
        text_append(&result->notes,
                    "control: a run without the faults has provided the baseline\n");
    else if (trials == 1u << TRIAL_PASSED)
        text_append(&result->notes, "control: this does not happen without the faults%s\n",
                    result->thread_stalls ? " and thread stalls" : "");
}

/* The faults may have hidden why the cluster cannot start, which the control run shows. */
static void take_error(struct run_result *result, const struct run_result *control)
{
    text_clear(&result->run_error);
    text_clear(&result->run_error_summary);
    run_result_set_error(result, text_get(&control->run_error));
    text_append(&result->run_error_summary, "%s", text_get(&control->run_error_summary));
}

bool verdict_apply_control(struct run_result *result, const struct run_result *control,
                           const struct run_result *bare)
{
    bool suspects_client = verdict_open_suspects(result) & TEST_CLIENT;
    unsigned trials = 0;
    for (size_t i = 0; i < result->suspect_count; i++) {
        struct test_suspect *suspect = &result->suspects[i];
        if (!is_open(suspect))
            continue;
        enum trial trial = combine_trials(control, bare, suspect);
        trials |= 1u << trial;
        suspect->is_broken = trial == TRIAL_SAME_FAILURE;
        /* A program that fails without faults, however differently, cannot show a known bug. */
        suspect->may_be_broken =
            trial == TRIAL_UNFINISHED ||
            (trial == TRIAL_OTHER_FAILURE && suspect->part & (TEST_COMMAND | TEST_CHECK));
        note_trial(result, suspect, trial, control);
        if (suspect->is_broken && suspect->part == TEST_START)
            take_error(result, control);
    }
    for (size_t i = 0; has_finished(control) && i < result->expectation_count; i++)
        if (result->expectations[i].needs_baseline)
            shortfalls_decide(&result->expectations[i], control->baseline);
    summarize(result, trials, control, bare);
    if (suspects_client && !(verdict_unproved_parts(result) & TEST_CLIENT))
        trust_client(result);
    verdict_discount_broken(result);
    return trials >> TRIAL_SAME_FAILURE & 1;
}
