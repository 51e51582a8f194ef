/* Maps each expectation to its checker.
 *
 * An overloaded machine delays the nodes and the clients as much as it delays Sever. If it has
 * stalled, a failed expectation is checked a second time, without the violations that the stalls
 * may explain. The failure stands if one remains, or if a node crashed. */
#include "chaos/check/liveness/progress.h"

#define ROW(NAME, name) [EXPECT_##NAME] = checker_##name
static void (*const checkers[EXPERIMENT_EXPECTATIONS])(struct checker *checker) = {
    EXPERIMENT_EXPECTATION_LIST(ROW)};

static void run_checker(struct checker checker, struct check_result *result)
{
    *result = (struct check_result){0};
    check_result_set_cause(result, CAUSE_CHECKER_LIMIT);
    checker.result = result;
    checkers[checker.expectation->kind](&checker);
}

void checker_run(struct checker checker, struct check_result *result)
{
    const struct check_timeline *timeline = checker.timeline;
    run_checker(checker, result);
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
