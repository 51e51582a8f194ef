/* Who judges what. */
#include "chaos/check/checker.h"

#define ROW(NAME, name) [EXPECT_##NAME] = checker_##name
static void (*const judges[EXPERIMENT_EXPECTATIONS])(struct judge *judge) = {
    EXPERIMENT_EXPECTATION_LIST(ROW)};

void check_expectation(const struct experiment_expectation *expectation,
                       const struct history *history, const struct check_timeline *timeline,
                       struct check_result *result)
{
    *result = (struct check_result){.verdict = CHECK_UNKNOWN};
    struct judge judge = checker_begin(expectation, history, timeline);
    judge.result = result;
    judges[expectation->kind](&judge);
}
