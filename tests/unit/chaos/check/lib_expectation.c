#include "tests/unit/chaos/check/lib_expectation.h"

#include "tests/lib/test.h"

void check_expectation(const struct experiment_expectation *expectation,
                       const struct history *history, const struct check_timeline *timeline,
                       struct check_result *result)
{
    checker_run(checker_begin(expectation, history, timeline), result);
    if (result->verdict == CHECK_FAIL && !result->violation.at_ns)
        fail_msg("the violation has no time: %s", result->summary);
}
