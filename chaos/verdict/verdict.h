/* Decides the verdict of a run, a search and a suite. No other module combines results. */
#ifndef SEVER_CHAOS_VERDICT_VERDICT_H
#define SEVER_CHAOS_VERDICT_VERDICT_H

#include "chaos/experiment/expected.h"
#include "chaos/verdict/outcome.h"
#include "chaos/verdict/result.h"

enum verdict_outcome verdict_of_run(const struct run_result *result);
enum verdict_outcome verdict_of_check(enum check_verdict verdict);

/* ---- broken tests ---------------------------------------------------------------------------- */

/* Turns the broken suspects into a run error, and the failures that depend on them into unknown. */
void verdict_discount_broken(struct run_result *result);
/* Returns the parts of the test (enum test_part) about which only a control run can decide. */
uint64_t verdict_open_suspects(const struct run_result *result);
/* Returns whether one of these suspects has failed in the same way in the control run. */
bool verdict_control_fails(const struct run_result *result, const struct run_result *control);
/* Amends the result. `bare` is a second control that also lacked the `run` steps, or NULL. */
void verdict_apply_control(struct run_result *result, const struct run_result *control,
                           const struct run_result *bare);

/* ---- searches and suites --------------------------------------------------------------------- */

/* Of two results, the later one in this list is the worse one. */
enum suite_result {
    SUITE_IGNORED, /* The file is not an experiment. */
    SUITE_SKIPPED,
    SUITE_PASS,
    SUITE_EXPECTED_FAIL,
    SUITE_UNKNOWN,
    SUITE_CANNOT_RUN,
    SUITE_UNEXPECTED_PASS,
    SUITE_FAIL,
    SUITE_RESULTS,
};

enum verdict_outcome verdict_of_suite_result(enum suite_result result);

/* Grades one run. `expected` is NULL in a search, which expects no failure. */
enum suite_result verdict_grade(const struct run_result *result,
                                const struct experiment_expected *expected);
/* Returns whether an expectation of the run has failed in a way that the file does not allow. */
bool verdict_is_unexpected(const struct run_result *result,
                           const struct experiment_expected *expected,
                           const struct result_expectation *item);
/* Returns whether a run did not pass only because its random faults tested too little. */
bool verdict_is_untested(const struct run_result *result);

struct verdict_group {
    uint64_t count;
    uint64_t first; /* This many seeds were added before the group's first. */
};
/* The seeds of one experiment. It starts zeroed, except for `expected`. */
struct verdict_seeds {
    const struct experiment_expected *expected;
    uint64_t count;
    struct verdict_group tested[SUITE_RESULTS], untested[SUITE_RESULTS];
    struct verdict_group missed[CHECK_CONDITIONS];
    uint64_t conditions_met;
    bool has_failed_over;
};
/* Adds the next seed. A NULL result stands for a run that was cancelled. Returns whether it is
 * the first of a group, and so may come to stand for all seeds. */
bool verdict_add_seed(struct verdict_seeds *seeds, const struct run_result *result);

struct verdict_summary {
    enum suite_result result;
    struct verdict_group deciding; /* These seeds have decided the result. */
    uint64_t excused;              /* This many untested seeds were ignored. */
};
struct verdict_summary verdict_of_seeds(const struct verdict_seeds *seeds);

/* Decides a suite from the number of its tests with each result. `error` is NULL unless something
 * else has gone wrong, and is set if the suite cannot pass although no test went wrong. */
enum verdict_outcome verdict_of_suite(const size_t counts[SUITE_RESULTS], bool forbids_skips,
                                      const char **error);

#endif
