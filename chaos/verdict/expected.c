/* Compares the failures of a run with the known ones that its file names. */
#include "chaos/experiment/expect/type.h"
#include "chaos/verdict/verdict.h"

/* The single form of `expected` accepts other failures, unless they are of a graver kind. */
static bool covers(const struct run_result *result, uint64_t known, uint64_t other)
{
    bool is_grave = other == SUBJECT_DATA || other == SUBJECT_SPLIT_BRAIN || other == SUBJECT_CRASH;
    if (known == SUBJECT_SERVICE && other == SUBJECT_CRASH)
        return true;
    if (known == SUBJECT_FRESHNESS && other == SUBJECT_DATA) /* A stale read is not linearizable. */
        return !result->has_lost_data;
    return !is_grave || (known != SUBJECT_SERVICE && known != SUBJECT_AVAILABILITY &&
                         known != SUBJECT_FRESHNESS && known != SUBJECT_LOG);
}

static bool is_named(const struct experiment_expected *expected,
                     const struct result_expectation *item)
{
    return !expected->failures.count || experiment_expected_names(expected, text_get(&item->text));
}

/* Returns whether a known failure of this run accounts for harm of this kind. */
static bool is_covered(const struct run_result *result, const struct experiment_expected *expected,
                       uint64_t subject)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *known = &result->expectations[i];
        if (known->verdict != CHECK_FAIL || !is_named(expected, known))
            continue;
        if (expected->is_list
                ? known->subject == SUBJECT_CRASH || known->subject == SUBJECT_SERVICE
                : !expected->failures.count || covers(result, known->subject, subject))
            return true;
    }
    return false;
}

bool verdict_is_unexpected(const struct run_result *result,
                           const struct experiment_expected *expected,
                           const struct result_expectation *item)
{
    return item->verdict == CHECK_FAIL && !is_named(expected, item) &&
           (expected->is_list || !is_covered(result, expected, item->subject));
}

/* Nothing has shown that these checks can pass at all. */
static bool are_checks_doubtful(const struct run_result *result)
{
    size_t checks = 0, doubtful = 0;
    for (size_t i = 0; i < result->suspect_count; i++) {
        checks += result->suspects[i].part == TEST_CHECK;
        doubtful += result->suspects[i].is_doubtful;
    }
    return doubtful && doubtful == checks;
}

/* A crash counts even without `no node crashes`, where it is only a run error. A cluster that has
 * stopped for good may have lost data that nobody can look for. */
static enum suite_result grade_failure(const struct run_result *result,
                                       const struct experiment_expected *expected)
{
    bool is_broken = result->run_error_cause == CAUSE_BROKEN_TEST, hides_data = false;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (verdict_is_unexpected(result, expected, item))
            return SUITE_FAIL;
        is_broken |= item->cause == CAUSE_BROKEN_TEST;
        hides_data |= item->subject == SUBJECT_DATA && item->cause == CAUSE_NO_SERVICE;
    }
    bool may_stop = is_covered(result, expected, SUBJECT_CRASH);
    if (result->crashes && !may_stop)
        return SUITE_FAIL;
    if (is_broken)
        return SUITE_CANNOT_RUN;
    return (hides_data && !may_stop) || are_checks_doubtful(result) ? SUITE_UNKNOWN
                                                                    : SUITE_EXPECTED_FAIL;
}

enum suite_result verdict_grade(const struct run_result *result,
                                const struct experiment_expected *expected)
{
    static const enum suite_result grades[] = {[VERDICT_PASS] = SUITE_PASS,
                                               [VERDICT_FAIL] = SUITE_FAIL,
                                               [VERDICT_CANNOT_RUN] = SUITE_CANNOT_RUN,
                                               [VERDICT_UNKNOWN] = SUITE_UNKNOWN};
    enum suite_result grade = grades[verdict_of_run(result)];
    return grade == SUITE_FAIL && expected && expected->fails ? grade_failure(result, expected)
                                                              : grade;
}
