/* Decides the verdict of a run, a search and a suite.
 *
 * Theory of operation
 *
 * A verdict compares a run with the cluster before the faults (the baseline, chaos/audit), and with
 * a run without them (the control). Nothing passes by default: a zeroed result is unknown.
 * runs.h chooses the runs of one seed, and combines their results. Two commands build on these
 * rules: chaos/search/merge.c adds whether a search is complete, and chaos/sweep/result.c decides a
 * sweep.
 *
 * An expectation (judge.c)
 *  1. Its checker looks for a violation. Without one, it passes only if the run meets its coverage
 *     conditions. chaos/experiment/policy.h says what differs under random faults. A crash after
 *     a fault, a vanished table and a command that stops working fail every experiment.
 *  2. A pass becomes unknown if the power losses missed the data, or if a trigger or the startup
 *     never got its random fault. If the baseline cannot tell whether a lack of service is normal,
 *     the expectation is unknown until a control run decides it (shortfalls.h).
 *
 * A broken test (suspect.c, control.c)
 *  3. These are suspects: a failed start, check or command, an interrupted `run` step, an operation
 *     or probe that never succeeds, a user's client that never reads a write, and a service of a
 *     stack that exits with 0.
 *  4. A suspect is broken if it fails in the same way (message.h) without faults, which the time
 *     before the first fault or a control run shows. A full disk of the host breaks the whole test.
 *  5. Otherwise its failure stands. So does that of a part that needs a fault, or has passed
 *     earlier.
 *  6. The failures that depend on a broken part become unknown, and the others stand. If the
 *     control clears the client instead, a cluster that never served it has failed to recover.
 *
 * A run (run.c)
 *  7. It fails if any expectation does. Otherwise it cannot run if it has a run error, a broken
 *     part, or a fault or required kind of fault without effect. Otherwise it is unknown if any
 *     expectation is. Only then does it pass. A command of the random nemesis that has never
 *     succeeded is a run error.
 *  8. Warnings, such as that of failover.h, change nothing. The replay of a failure needs more
 *     than one pass (regression.h). stalls.h decides about a failure that needs thread stalls.
 *
 * The seeds of one experiment, in a search or a suite (seeds.c)
 *  9. The worst seed decides, in the order fail, cannot run, unknown and pass.
 * 10. A seed is untested if only its drawn faults kept it from passing. It is ignored if another
 *     seed has passed, unless it missed a coverage condition that no seed has met, or drew a
 *     value with which none has passed.
 *
 * Known failures and suites (expected.c, seeds.c)
 * 11. With a list in `expected`, any other failure fails the test. The single form accepts others,
 *     unless they are graver. A known dip never covers a lasting outage.
 * 12. A known failure counts like a pass in rule 10, and outweighs unknown seeds. A test that is or
 *     may be broken never shows one. If every seed passes, the test fails.
 * 13. The worst test decides a suite. A suite that has run nothing cannot run. */
#ifndef SEVER_CHAOS_VERDICT_VERDICT_H
#define SEVER_CHAOS_VERDICT_VERDICT_H

#include "chaos/experiment/expected.h"
#include "chaos/experiment/variables.h"
#include "chaos/verdict/outcome.h"
#include "chaos/verdict/result.h"

enum verdict_outcome verdict_of_run(const struct run_result *result);
/* Returns whether there is a run error to print. Random faults without effect do not matter after a
 * failure, which has often silenced the links itself. */
bool verdict_shows_error(const struct run_result *result);
enum verdict_outcome verdict_of_check(enum check_verdict verdict);

/* ---- broken tests ---------------------------------------------------------------------------- */

/* Turns the broken suspects into a run error, and the failures that depend on them into unknown. */
void verdict_discount_broken(struct run_result *result);
/* Returns the parts of the test (enum test_part) about which only a control run can decide. */
uint64_t verdict_open_suspects(const struct run_result *result);
/* Returns the parts that are broken, or that may be. */
uint64_t verdict_unproved_parts(const struct run_result *result);
/* Returns whether an open suspect has failed in the same way in the control run. */
bool verdict_control_fails(const struct run_result *result, const struct run_result *control);
/* Returns whether an expectation is unknown until a control run provides a baseline. */
bool verdict_needs_baseline(const struct run_result *result);
/* Amends the result, and returns whether a suspect has failed in the control too. `bare` is a
 * second control that also lacked the `run` steps, or NULL. */
bool verdict_apply_control(struct run_result *result, const struct run_result *control,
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
/* Returns whether the list form demands that this expectation holds, but the experiment has to be
 * changed to test it. A known failure does not excuse that. */
bool verdict_is_left_untested(const struct experiment_expected *expected,
                              const struct result_expectation *item);
/* Returns whether the file accepts a dip in availability, but the run has ended in an outage. */
bool verdict_outlasts_known_dip(const struct run_result *result,
                                const struct experiment_expected *expected);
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
    struct verdict_value {
        bool has_passed;
        enum suite_result grade; /* This is the grade of the first untested seed. */
        struct verdict_group untested;
    } values[EXPERIMENT_VARS_MAX][VARIABLES_VALUES_MAX];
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
/* Returns whether a suite should draw another seed of an experiment with random faults. */
bool verdict_needs_another_seed(const struct verdict_seeds *seeds);
/* Returns whether the seed that was added last shows that a search is of no use. */
bool verdict_proves_test_broken(const struct verdict_seeds *seeds, const struct run_result *last);

/* Decides a suite from the number of its tests with each result. `error` is NULL unless something
 * else has gone wrong, and is set if the suite cannot pass although no test went wrong. */
enum verdict_outcome verdict_of_suite(const size_t counts[SUITE_RESULTS], bool forbids_skips,
                                      const char **error);

#endif
