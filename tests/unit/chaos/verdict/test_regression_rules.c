#include "tests/lib/test.h"

#include <string.h>

#include "chaos/verdict/regression.h"
#include "chaos/verdict/verdict.h"

/* A run passes (p), fails (f), is untested (u or e), does not serve (n), or has crashed (c).
 * A stall explains its violation (s), or the violation may also be a race (r). */
static struct run_result make_run(char letter)
{
    enum check_cause cause = letter == 'u'          ? CAUSE_DRAWN_FAULTS
                             : letter == 'e'        ? CAUSE_EXPERIMENT
                             : letter == 'n'        ? CAUSE_NO_SERVICE
                             : strchr("sr", letter) ? CAUSE_MACHINE_STALL
                                                    : CAUSE_NONE;
    json_t *object = letter == 'c' ? json_pack("{s:s}", "obstacle", "crashed")
                                   : json_pack("{s:[{s:s, s:s, s:s}]}", "expectations",
                                               "expectation", "linearizable", "verdict",
                                               letter == 'p'   ? "pass"
                                               : letter == 'f' ? "fail"
                                                               : "unknown",
                                               "cause", check_cause_name(cause));
    struct run_result run = run_result_decode(object);
    json_decref(object);
    if (letter == 'r')
        run.expectations->may_be_race = true;
    return run;
}

static void the_first_run_and_its_variations_decide_together(void **state)
{
    (void)state;
    static const struct {
        const char *runs;
        enum verdict_outcome outcome;
    } cases[] = {
        {"ppppp", VERDICT_PASS},    {"puupu", VERDICT_PASS},      {"upppp", VERDICT_PASS},
        {"epepe", VERDICT_PASS},    {"eeeee", VERDICT_UNKNOWN},   {"ppf", VERDICT_FAIL},
        {"uf", VERDICT_FAIL},       {"pcnf", VERDICT_FAIL},       {"puuuu", VERDICT_UNKNOWN},
        {"ppnpp", VERDICT_UNKNOWN}, {"ppppc", VERDICT_UNKNOWN},   {"npppp", VERDICT_UNKNOWN},
        {"unppp", VERDICT_UNKNOWN}, {"pppp", VERDICT_CANNOT_RUN}, {"spspp", VERDICT_PASS},
        {"rpppp", VERDICT_UNKNOWN}, {"pprpp", VERDICT_UNKNOWN}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct run_result first = make_run(cases[i].runs[0]);
        assert_true(regression_is_open(&first));
        first.variations.planned = 4;
        for (const char *letter = cases[i].runs + 1; *letter; letter++) {
            struct run_result variation = make_run(*letter);
            regression_add(&first, &variation);
            run_result_free(&variation);
        }
        regression_conclude(&first);
        if (verdict_of_run(&first) != cases[i].outcome)
            fail_msg("%s gives %s", cases[i].runs, verdict_outcome_name(verdict_of_run(&first)));
        run_result_free(&first);
    }
}

static void another_kind_of_violation_is_a_different_failure(void **state)
{
    (void)state;
    struct run_result run = make_run('f');
    struct experiment_failure recorded = regression_record(&run, &(struct experiment_failure){0});
    regression_compare(&run, &recorded);
    assert_false(run.is_different_failure);
    text_append(&run.expectations->violation.kind, "corrupt-value");
    regression_compare(&run, &recorded);
    assert_true(run.is_different_failure);
    run_result_free(&run);
}

static void a_rarer_failure_gets_more_variations(void **state)
{
    (void)state;
    static const unsigned cases[][3] = {{10, 10, 12}, {3, 10, 40}, {0, 10, 100}, {2, 2, 40}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment_failure failure = {.failures = cases[i][0], .runs = cases[i][1]};
        assert_int_equal(failure_count_variations(&failure), cases[i][2]);
    }
}

static void only_variations_that_may_have_missed_the_failure_get_a_warning(void **state)
{
    (void)state;
    for (uint64_t failures = 3; failures <= 8; failures += 5) {
        struct run_result first = make_run('p');
        first.variations = (struct result_variations){.planned = 3,
                                                      .runs = 3,
                                                      .passes = 3,
                                                      .recorded_runs = 10,
                                                      .recorded_failures = failures};
        regression_conclude(&first);
        assert_string_equal(text_get(&first.warnings),
                            failures == 8 ? ""
                                          : "the recorded failure occurred in 3 of 10 runs, so 3 "
                                            "variations may have missed it: raise --variations\n");
        run_result_free(&first);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_run_and_its_variations_decide_together),
        cmocka_unit_test(another_kind_of_violation_is_a_different_failure),
        cmocka_unit_test(a_rarer_failure_gets_more_variations),
        cmocka_unit_test(only_variations_that_may_have_missed_the_failure_get_a_warning),
    };
    return cmocka_run_group_tests_name("regression rules", tests, NULL, NULL);
}
