/* The verdict of several seeds, and of a suite. */
#include "chaos/verdict/failover.h"
#include "chaos/verdict/verdict.h"

enum verdict_outcome verdict_of_suite_result(enum suite_result result)
{
    if (result == SUITE_UNKNOWN || result == SUITE_CANNOT_RUN)
        return result == SUITE_UNKNOWN ? VERDICT_UNKNOWN : VERDICT_CANNOT_RUN;
    return result < SUITE_UNKNOWN ? VERDICT_PASS : VERDICT_FAIL;
}

static bool join(struct verdict_group *group, uint64_t number)
{
    if (group->count++ == 0)
        group->first = number;
    return group->count == 1;
}

bool verdict_add_seed(struct verdict_seeds *seeds, const struct run_result *result)
{
    uint64_t number = seeds->count++;
    if (!result)
        return join(&seeds->tested[SUITE_CANNOT_RUN], number);
    enum suite_result grade = verdict_grade(result, seeds->expected);
    bool is_first =
        join(&(verdict_is_untested(result) ? seeds->untested : seeds->tested)[grade], number);
    seeds->conditions_met |= result->conditions.met;
    seeds->has_failed_over |= result->failover == FAILOVER_TESTED;
    for (size_t i = 0; grade == SUITE_UNKNOWN && i < CHECK_CONDITIONS; i++)
        if (result->conditions.missed >> i & 1)
            is_first |= join(&seeds->missed[i], number);
    for (size_t i = 0; i < json_array_size(result->drawn) && i < EXPERIMENT_VARS_MAX; i++) {
        size_t place = (size_t)json_integer_value(json_array_get(result->drawn, i));
        struct verdict_value *value = &seeds->values[i][place % VARIABLES_VALUES_MAX];
        value->has_passed |= grade == SUITE_PASS;
        if (verdict_is_untested(result) && join(&value->untested, number)) {
            value->grade = grade;
            is_first = true;
        }
    }
    return is_first;
}

static bool must_fail(const struct verdict_seeds *seeds)
{
    return seeds->expected && seeds->expected->fails && !seeds->expected->may_pass;
}

struct verdict_summary verdict_of_seeds(const struct verdict_seeds *seeds)
{
    struct verdict_summary summary = {.result = SUITE_UNKNOWN};
    bool shows_defect = seeds->tested[SUITE_EXPECTED_FAIL].count;
    bool excuses = shows_defect || seeds->tested[SUITE_PASS].count;
    for (enum suite_result result = SUITE_PASS; result < SUITE_RESULTS; result++) {
        struct verdict_group group = seeds->tested[result], untested = seeds->untested[result];
        if (excuses)
            summary.excused += untested.count;
        else
            group = (struct verdict_group){group.count + untested.count,
                                           group.count ? group.first : untested.first};
        if (group.count && !(result == SUITE_UNKNOWN && shows_defect)) {
            summary.result = result;
            summary.deciding = group;
        }
    }
    /* A seed that passed may have had no occasion to meet a condition that the others missed. */
    for (size_t i = 0; summary.result == SUITE_PASS && i < CHECK_CONDITIONS; i++)
        if (seeds->missed[i].count && !(seeds->conditions_met >> i & 1))
            summary = (struct verdict_summary){SUITE_UNKNOWN, .deciding = seeds->missed[i]};
    for (size_t i = 0; summary.excused && i < EXPERIMENT_VARS_MAX; i++)
        for (size_t k = 0; summary.result == SUITE_PASS && k < VARIABLES_VALUES_MAX; k++) {
            const struct verdict_value *value = &seeds->values[i][k];
            if (value->untested.count && !value->has_passed)
                summary = (struct verdict_summary){value->grade, .deciding = value->untested};
        }
    if (summary.result == SUITE_PASS && must_fail(seeds))
        summary.result = SUITE_UNEXPECTED_PASS;
    return summary;
}

static uint64_t count_tested(const struct verdict_seeds *seeds)
{
    uint64_t count = 0;
    for (enum suite_result result = 0; result < SUITE_RESULTS; result++)
        count += seeds->tested[result].count;
    return count;
}

/* Only some seeds draw the faults that a test needs, and another release may draw them in
 * others. */
bool verdict_needs_another_seed(const struct verdict_seeds *seeds)
{
    enum suite_result result = verdict_of_seeds(seeds).result;
    bool awaits_failure =
        must_fail(seeds) && (result == SUITE_UNEXPECTED_PASS || result == SUITE_UNKNOWN);
    return seeds->count && (awaits_failure || count_tested(seeds) == 0);
}

/* The test has worked if a seed has passed or failed, and it may work with other drawn values. */
bool verdict_proves_test_broken(const struct verdict_seeds *seeds, const struct run_result *last)
{
    return verdict_of_run(last) == VERDICT_CANNOT_RUN &&
           last->run_error_cause == CAUSE_BROKEN_TEST && !last->drawn &&
           !seeds->tested[SUITE_PASS].count && !seeds->tested[SUITE_FAIL].count;
}

enum verdict_outcome verdict_of_suite(const size_t counts[SUITE_RESULTS], bool forbids_skips,
                                      const char **error)
{
    enum suite_result worst = SUITE_IGNORED;
    for (enum suite_result result = worst; result < SUITE_RESULTS; result++)
        worst = counts[result] ? result : worst;
    if (!*error && worst < SUITE_PASS)
        *error = "no experiment was run";
    if (!*error && forbids_skips && counts[SUITE_SKIPPED])
        *error = "--no-skips forbids skipped experiments";
    return verdict_of_suite_result(*error && worst < SUITE_CANNOT_RUN ? SUITE_CANNOT_RUN : worst);
}
