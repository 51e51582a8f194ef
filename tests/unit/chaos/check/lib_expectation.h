/* Runs a checker without its coverage conditions, and fails the test if a violation has no time. */
#ifndef SEVER_TESTS_UNIT_CHAOS_CHECK_LIB_EXPECTATION_H
#define SEVER_TESTS_UNIT_CHAOS_CHECK_LIB_EXPECTATION_H

#include "chaos/check/checker.h"

void check_expectation(const struct experiment_expectation *expectation,
                       const struct history *history, const struct check_timeline *timeline,
                       struct check_result *result);

#endif
