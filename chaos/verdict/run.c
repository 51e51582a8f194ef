/* The verdict of one run. */
#include "chaos/verdict/verdict.h"

enum verdict_outcome verdict_of_check(enum check_verdict verdict)
{
    return verdict == CHECK_PASS   ? VERDICT_PASS
           : verdict == CHECK_FAIL ? VERDICT_FAIL
                                   : VERDICT_UNKNOWN;
}

enum verdict_outcome verdict_of_run(const struct run_result *result)
{
    enum check_verdict worst = result->expectation_count ? CHECK_PASS : CHECK_UNKNOWN;
    bool is_valid = !result->run_error.length && !result->blocking_steps.length;
    for (size_t i = 0; i < result->expectation_count; i++) {
        worst = check_worse(worst, result->expectations[i].verdict);
        is_valid &= result->expectations[i].is_checked;
    }
    return is_valid || worst == CHECK_FAIL ? verdict_of_check(worst) : VERDICT_CANNOT_RUN;
}

bool verdict_shows_error(const struct run_result *result)
{
    return result->run_error.length && (result->run_error_cause != CAUSE_DRAWN_FAULTS ||
                                        verdict_of_run(result) != VERDICT_FAIL);
}

bool verdict_is_untested(const struct run_result *result)
{
    enum verdict_outcome outcome = verdict_of_run(result);
    for (size_t i = 0; i < result->expectation_count; i++)
        if (result->expectations[i].verdict != CHECK_PASS &&
            result->expectations[i].cause != CAUSE_DRAWN_FAULTS)
            return false;
    if (outcome == VERDICT_CANNOT_RUN)
        return result->run_error_cause == CAUSE_DRAWN_FAULTS && !result->blocking_steps.length;
    return outcome == VERDICT_UNKNOWN && result->expectation_count;
}
