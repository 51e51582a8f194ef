/* Maps each expectation to its checker. */
#include "chaos/check/checker.h"

#define ROW(NAME, name) [EXPECT_##NAME] = checker_##name
static void (*const checkers[EXPERIMENT_EXPECTATIONS])(struct checker *checker) = {
    EXPERIMENT_EXPECTATION_LIST(ROW)};

void check_expectation(const struct experiment_expectation *expectation,
                       const struct history *history, const struct check_timeline *timeline,
                       struct check_result *result)
{
    *result = (struct check_result){.verdict = CHECK_UNKNOWN};
    struct checker checker = checker_begin(expectation, history, timeline);
    checker.result = result;
    checkers[expectation->kind](&checker);
}
