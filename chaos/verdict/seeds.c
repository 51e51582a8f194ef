/* The verdict of several seeds, and of a suite. */
#include "chaos/verdict/verdict.h"

enum verdict_outcome verdict_of_suite_result(enum suite_result result)
{
    if (result == SUITE_UNKNOWN || result == SUITE_CANNOT_RUN)
        return result == SUITE_UNKNOWN ? VERDICT_UNKNOWN : VERDICT_CANNOT_RUN;
    return result < SUITE_UNKNOWN ? VERDICT_PASS : VERDICT_FAIL;
}

enum suite_result verdict_grade(const struct run_result *result,
                                const struct experiment_expected *expected)
{
    static const enum suite_result grades[] = {[VERDICT_PASS] = SUITE_PASS,
                                               [VERDICT_FAIL] = SUITE_FAIL,
                                               [VERDICT_CANNOT_RUN] = SUITE_CANNOT_RUN,
                                               [VERDICT_UNKNOWN] = SUITE_UNKNOWN};
    if (expected && expected->fails &&
        run_result_find_failure(result,
                                expected->failures.count ? expected->failures.items[0] : NULL))
        return SUITE_EXPECTED_FAIL;
    return grades[verdict_of_run(result)];
}

void verdict_add_seed(struct verdict_seeds *seeds, const struct run_result *result)
{
    struct verdict_group *groups =
        result && verdict_is_untested(result) ? seeds->untested : seeds->tested;
    struct verdict_group *group =
        &groups[result ? verdict_grade(result, seeds->expected) : SUITE_CANNOT_RUN];
    if (group->count++ == 0)
        group->first = seeds->count;
    seeds->count++;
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
    if (summary.result == SUITE_PASS && seeds->expected && seeds->expected->fails)
        summary.result = SUITE_UNEXPECTED_PASS;
    return summary;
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
