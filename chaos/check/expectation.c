/* Maps each expectation to its checker.
 *
 * An overloaded machine delays the nodes and the clients as much as it delays Sever. If it has
 * stalled, a failed expectation is checked a second time, without the violations that the stalls
 * may explain. The failure stands if one remains, or if a node crashed.
 *
 * A failure under the thread stalls of virtual time is also checked again, with their delays
 * forgiven. chaos/verdict/stalls.h has the rule. A deadlock still fails, because it misses even a
 * much later deadline, or the audit, which has no stalls. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/virtual.h"

#define ROW(NAME, name) [EXPECT_##NAME] = checker_##name
static void (*const checkers[EXPERIMENT_EXPECTATIONS])(struct checker *checker) = {
    EXPERIMENT_EXPECTATION_LIST(ROW)};

static void run_checker(struct checker checker, struct check_result *result)
{
    *result = (struct check_result){0};
    check_result_set_cause(result, CAUSE_CHECKER_LIMIT);
    checker.result = result;
    checkers[checker.expectation->kind](&checker);
    if (result->verdict == CHECK_FAIL)
        violation_complete(&checker);
}

/* A command that has long been silent hangs, and is not merely slow. */
static bool command_was_slow(const struct check_timeline *timeline)
{
    const struct check_command *command = timeline->command;
    uint64_t busy_ns = command->traffic_count
                           ? command->traffic_ns[command->traffic_count - 1] - timeline->start_ns
                           : 0;
    return command->timed_out &&
           timeline->start_ns + virtual_extend_deadline(busy_ns) > command->ended_ns;
}

static enum check_verdict check_with_deadline(struct checker checker, uint64_t within_ns)
{
    struct experiment_expectation relaxed = *checker.expectation;
    struct check_result result;
    relaxed.within_ns = within_ns;
    checker.expectation = &relaxed;
    run_checker(checker, &result);
    enum check_verdict verdict = result.is_waived ? CHECK_UNKNOWN : result.verdict;
    check_result_free(&result);
    return verdict;
}

/* Returns the best verdict with a later deadline. The latest one may be too late to be tested.
 * It may also skip a short partition, so a split brain gets only one burst of stalls. */
static enum check_verdict check_later_deadlines(struct checker checker)
{
    enum { HALVINGS = 6, BURST_MS = 400 };
    uint64_t missed_ns = checker.expectation->within_ns;
    uint64_t limit_ns = virtual_extend_deadline(missed_ns);
    enum check_verdict verdict = check_with_deadline(checker, limit_ns);
    if (verdict == CHECK_FAIL)
        return verdict;
    if (expectation_type_of(checker.expectation->kind)->subject == SUBJECT_SPLIT_BRAIN) {
        limit_ns = missed_ns + BURST_MS * NS_PER_MS;
        verdict = check_with_deadline(checker, limit_ns);
    }
    for (unsigned i = 0; i < HALVINGS && verdict != CHECK_PASS; i++) {
        uint64_t middle_ns = missed_ns + (limit_ns - missed_ns) / 2;
        verdict = check_with_deadline(checker, middle_ns);
        *(verdict == CHECK_FAIL ? &missed_ns : &limit_ns) = middle_ns;
    }
    return verdict == CHECK_PASS ? CHECK_PASS : CHECK_UNKNOWN;
}

static bool has_word(const char *text, const char *word)
{
    for (const char *at = text; (at = strstr(at, word)); at++)
        if ((at == text || at[-1] == ' ') && !isalnum((unsigned char)at[strlen(word)]))
            return true;
    return false;
}

/* A server or a proxy may report a timeout of its own, in words or as an HTTP status. */
static bool is_timeout(const struct history_operation *operation)
{
    static const char *const phrases[] = {"timeout", "timed out", "time-out", "deadline"};
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
        if (strcasestr(operation->reason, phrases[i]))
            return true;
    return operation->timed_out || has_word(operation->reason, "504") ||
           has_word(operation->reason, "408");
}

/* A node that is down has sent no response, and stalls may have made its start longer. */
static bool is_error_response(const struct checker *checker,
                              const struct history_operation *operation, bool counts_faults)
{
    const struct check_timeline *timeline = checker->timeline;
    size_t node = checker_node_index(checker, operation->node);
    if (history_is_answered(operation) || is_timeout(operation))
        return false;
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        bool is_down = node != CHECKER_NO_NODE && !node_set_has(period->alive, node);
        if (period->begin_ns <= operation->settled_ns && operation->invoke_ns < period->end_ns &&
            (is_down || (period->faulty && !counts_faults)))
            return false;
    }
    return true;
}

/* Returns whether a bound is missed even if every other request was sent and succeeded at once. */
static bool fails_by_errors(struct checker checker, bool counts_faults)
{
    struct history history = *checker.history;
    struct check_result result;
    history.operations =
        memory_copy(history.operations, history.count, sizeof(*history.operations));
    history.missed_count = 0;
    for (size_t i = 0; i < history.count; i++) {
        struct history_operation *operation = &history.operations[i];
        if (is_error_response(&checker, operation, counts_faults))
            continue;
        operation->outcome = HISTORY_OK;
        operation->return_ns = operation->settled_ns = operation->invoke_ns;
        operation->timed_out = operation->is_garbage = false;
    }
    checker.history = &history;
    run_checker(checker, &result);
    bool fails = result.verdict == CHECK_FAIL;
    check_result_free(&result);
    free(history.operations);
    return fails;
}

/* A crash or lost data says nothing about latency, and nothing explains what came before it. */
static bool has_other_cause(struct checker checker)
{
    const struct experiment_expectation *expectation = checker.expectation;
    const struct check_audit *audit = checker.timeline->audit;
    if (expectation->phase == EXPERIMENT_PHASE_BEFORE)
        return false;
    if (audit && (audit->service == CHECK_SERVICE_LOST || audit->service == CHECK_SERVICE_NEVER))
        return true;
    return !(expectation->within_ns && expectation_is_share(expectation)) &&
           (checker.timeline->crash_count || (audit && audit->violation[0]));
}

/* Returns a pass for mere slowness, a failure for what stands, and unknown for anything else.
 * Errors during a fault are of the last kind, because a slower election causes more of them. */
static enum check_verdict allow_for_delays(struct checker checker)
{
    const struct expectation_type *type = expectation_type_of(checker.expectation->kind);
    bool is_share = expectation_is_share(checker.expectation);
    if (has_other_cause(checker))
        return CHECK_FAIL;
    if (type->input == INPUT_COMMAND)
        return command_was_slow(checker.timeline) ? CHECK_PASS : CHECK_FAIL;
    if (type->subject == SUBJECT_LOG || (is_share && checker.expectation->at_most))
        return CHECK_UNKNOWN;
    if (is_share && !fails_by_errors(checker, true))
        return CHECK_PASS;
    if (is_share)
        return fails_by_errors(checker, false) ? CHECK_FAIL : CHECK_UNKNOWN;
    if (!checker.expectation->within_ns)
        return type->subject == SUBJECT_AVAILABILITY ? CHECK_PASS : CHECK_FAIL;
    return check_later_deadlines(checker);
}

static void blame_thread_stalls(struct checker checker, struct check_result *result)
{
    enum check_verdict relaxed = allow_for_delays(checker);
    if (relaxed == CHECK_FAIL)
        return;
    struct check_result failure = *result;
    *result = (struct check_result){.may_be_race = relaxed == CHECK_UNKNOWN};
    check_result_set(result, CAUSE_MACHINE_STALL, "%s: %s",
                     result->may_be_race ? "with thread stalls, this may be a delay or a race"
                                         : "the thread stalls may explain this",
                     failure.summary);
    check_result_free(&failure);
}

void checker_run(struct checker checker, struct check_result *result)
{
    const struct check_timeline *timeline = checker.timeline;
    run_checker(checker, result);
    if (result->verdict == CHECK_FAIL && timeline->has_thread_stalls)
        blame_thread_stalls(checker, result);
    if (result->verdict != CHECK_FAIL || timeline->stall_count == 0 || timeline->crash_count > 0)
        return;
    if (result->explained)
        return; /* A counterexample does not depend on any deadline. */
    struct check_result first = *result;
    checker.excuses_stalls = true;
    run_checker(checker, result);
    checker.result = result;
    if (result->verdict != CHECK_FAIL)
        checker_conclude(
            &checker, CAUSE_MACHINE_STALL,
            "the machine was overloaded and stalled the run for %.2f s, which may explain this: %s",
            checker_seconds(progress_stalled_ns(timeline, 0, UINT64_MAX)), first.summary);
}
