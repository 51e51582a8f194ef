/* Compares the failures of a run with the known ones that its file names. */
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/verdict/verdict.h"

static bool is_duplicate(const struct result_expectation *item)
{
    return strcmp(text_get(&item->violation.kind), "duplicate") == 0;
}

/* The single form of `expected` accepts other failures, unless they are of a graver kind. */
static bool covers(const struct run_result *result, const struct result_expectation *known,
                   const struct result_expectation *other)
{
    bool is_wrong = other->subject == SUBJECT_DATA || other->subject == SUBJECT_SPLIT_BRAIN;
    if (known->subject == SUBJECT_FRESHNESS && other->subject == SUBJECT_DATA)
        return !result->has_lost_data; /* A stale read is not linearizable. */
    if (other->subject == SUBJECT_FRESHNESS && known->subject != SUBJECT_FRESHNESS)
        is_wrong = result->has_lost_data; /* A write that never appears is lost, and not late. */
    if (known->subject == SUBJECT_AVAILABILITY || known->subject == SUBJECT_FRESHNESS ||
        known->subject == SUBJECT_LOG)
        return !is_wrong && other->subject != SUBJECT_CRASH && other->subject != SUBJECT_SERVICE;
    if (is_duplicate(known))
        return other->subject != SUBJECT_DATA || is_duplicate(other);
    return known->subject != SUBJECT_SERVICE || !is_wrong;
}

static bool is_named(const struct experiment_expected *expected,
                     const struct result_expectation *item)
{
    /* An entry of the list form accounts for only one of the checks that share an expectation. */
    return !expected->failures.count || experiment_expected_names(expected, text_get(&item->text)) >
                                            (expected->is_list ? item->violation.other_checks : 0);
}

/* Returns whether a known failure of this run accounts for this harm. */
static bool is_covered(const struct run_result *result, const struct experiment_expected *expected,
                       const struct result_expectation *harm)
{
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *known = &result->expectations[i];
        if (known->verdict != CHECK_FAIL || !is_named(expected, known))
            continue;
        if (expected->is_list ? known->subject == SUBJECT_CRASH || known->subject == SUBJECT_SERVICE
                              : !expected->failures.count || covers(result, known, harm))
            return true;
    }
    return false;
}

/* A node that stays down after a crash fails the expectations about service too. */
static bool follows_from_crash(const struct result_expectation *item)
{
    return item->subject == SUBJECT_CRASH ? item->is_implied
                                          : strcmp(text_get(&item->violation.kind), "crash") == 0;
}

bool verdict_is_unexpected(const struct run_result *result,
                           const struct experiment_expected *expected,
                           const struct result_expectation *item)
{
    bool must_be_named = expected->is_list && !follows_from_crash(item);
    return item->verdict == CHECK_FAIL && !is_named(expected, item) &&
           (must_be_named || !is_covered(result, expected, item));
}

bool verdict_is_left_untested(const struct experiment_expected *expected,
                              const struct result_expectation *item)
{
    return expected->is_list && item->verdict == CHECK_UNKNOWN && item->cause == CAUSE_EXPERIMENT &&
           !experiment_expected_names(expected, text_get(&item->text));
}

static bool allows_stop(const struct run_result *result, const struct experiment_expected *expected)
{
    return is_covered(result, expected, &(struct result_expectation){.subject = SUBJECT_CRASH});
}

bool verdict_outlasts_known_dip(const struct run_result *result,
                                const struct experiment_expected *expected)
{
    bool has_dip = false;
    for (size_t i = 0; i < result->expectation_count; i++)
        has_dip |= result->expectations[i].verdict == CHECK_FAIL &&
                   result->expectations[i].subject == SUBJECT_AVAILABILITY;
    return expected->fails && has_dip && result->ends_in_outage && !allows_stop(result, expected);
}

/* A crash before the first fault counts too, although it is only a run error. A cluster that has
 * stopped for good may have lost data that nobody can look for. */
static enum suite_result grade_failure(const struct run_result *result,
                                       const struct experiment_expected *expected)
{
    bool is_broken = result->run_error_cause == CAUSE_BROKEN_TEST, hides_data = false;
    bool is_unproved = false;
    if (result->lost_without_fault) /* A known loss is one that the faults cause. */
        return SUITE_FAIL;
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        if (verdict_is_unexpected(result, expected, item))
            return SUITE_FAIL;
        is_broken |= item->cause == CAUSE_BROKEN_TEST;
        hides_data |= item->subject == SUBJECT_DATA && item->cause == CAUSE_NO_SERVICE;
        is_unproved |= verdict_is_left_untested(expected, item);
        if (item->verdict != CHECK_FAIL)
            continue;
        is_unproved |= (item->dependencies & verdict_unproved_parts(result)) != 0;
    }
    bool may_stop = allows_stop(result, expected);
    if ((!may_stop && result->crashes) || verdict_outlasts_known_dip(result, expected))
        return SUITE_FAIL;
    if (is_broken)
        return SUITE_CANNOT_RUN;
    return (hides_data && !may_stop) || is_unproved ? SUITE_UNKNOWN : SUITE_EXPECTED_FAIL;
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
