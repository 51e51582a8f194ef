/* Tests which runs a seed gets, and how their results are combined, including the rule for thread
 * stalls. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/verdict/runs.h"
#include "chaos/verdict/stalls.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

/* The letter is a pass (p), a violation (f) or a failed check (k) of one expectation. Under thread
 * stalls, it is slowness (s), a possible race (r), a violation (F) or a crash beside slowness
 * (c). */
static struct run_result make(char letter)
{
    struct run_result result = {.is_complete = true, .duration_ns = 1};
    struct result_expectation item = {.is_checked = true, .may_be_race = letter == 'r'};
    item.verdict = letter == 'p' ? CHECK_PASS : strchr("fkF", letter) ? CHECK_FAIL : CHECK_UNKNOWN;
    item.cause = letter == 'p'                ? CAUSE_NONE
                 : item.verdict == CHECK_FAIL ? CAUSE_VIOLATION
                                              : CAUSE_MACHINE_STALL;
    item.dependencies = letter == 'k' ? TEST_CHECK : 0;
    text_append(&item.text, "it works");
    text_append(&item.summary, "summary of %c", letter);
    ARRAY_APPEND(result.expectations, result.expectation_count, item);
    result.thread_stalls = strchr("srFc", letter) != NULL;
    result.record = result.thread_stalls ? json_object() : NULL;
    result.crashes = letter == 'c';
    if (letter != 'k')
        return result;
    struct test_suspect check = {TEST_CHECK, .status = 1};
    text_append(&check.reason, "the check is broken");
    ARRAY_APPEND(result.suspects, result.suspect_count, check);
    return result;
}

/* Answers each request with the next letter. `purposes` has a letter for each expected request: the
 * first run, without stalls, repeated, control, bare control and variation. */
static struct run_result play(struct verdict_plan plan, const char *letters, const char *purposes)
{
    struct verdict_runs runs = {.plan = plan};
    for (; *letters; letters++, purposes++) {
        enum run_purpose purpose = runs.variation_count ? RUN_VARIATIONS : verdict_next_run(&runs);
        assert_int_equal("1wrcbv-"[purpose], *purposes);
        verdict_add_run(&runs, purpose, make(*letters));
    }
    assert_int_equal(verdict_next_run(&runs), RUN_NONE);
    json_t *before = run_result_encode(&runs.results[RUN_FIRST]);
    struct run_result result = verdict_combine(&runs), again = verdict_combine(&runs);
    json_t *objects[] = {before, run_result_encode(&runs.results[RUN_FIRST]),
                         run_result_encode(&result), run_result_encode(&again)};
    assert_true(json_equal(objects[0], objects[1]) && json_equal(objects[2], objects[3]));
    for (size_t i = 0; i < 4; i++)
        json_decref(objects[i]);
    run_result_free(&again);
    verdict_runs_free(&runs);
    return result;
}

static enum verdict_outcome decide(struct verdict_plan plan, const char *letters,
                                   const char *purposes)
{
    struct run_result result = play(plan, letters, purposes);
    enum verdict_outcome outcome = verdict_of_run(&result);
    run_result_free(&result);
    return outcome;
}

static const struct verdict_plan faults = {.has_faults = true};

static void only_a_failed_part_of_the_test_gets_a_control_run(void **state)
{
    (void)state;
    const struct verdict_plan adopted = {.has_faults = true, .is_adopted = true};
    assert_int_equal(decide(faults, "p", "1"), VERDICT_PASS);
    assert_int_equal(decide(faults, "f", "1"), VERDICT_FAIL);
    assert_int_equal(decide(faults, "kp", "1c"), VERDICT_FAIL);
    assert_int_equal(decide(faults, "kk", "1c"), VERDICT_CANNOT_RUN);
    assert_int_equal(decide(adopted, "k", "1"), VERDICT_FAIL);
    assert_int_equal(decide((struct verdict_plan){0}, "k", "1"), VERDICT_FAIL);
}

static void a_bare_control_run_confirms_that_no_run_step_is_the_fault(void **state)
{
    (void)state;
    const struct verdict_plan plan = {.has_faults = true, .has_run_steps = true};
    assert_int_equal(decide(plan, "kp", "1c"), VERDICT_FAIL);
    assert_int_equal(decide(plan, "kkp", "1cb"), VERDICT_FAIL);
    assert_int_equal(decide(plan, "kkk", "1cb"), VERDICT_CANNOT_RUN);
}

static void a_replay_passes_only_after_its_variations(void **state)
{
    (void)state;
    struct verdict_runs cut_short = {.plan = {.has_faults = true, .variations = 2}};
    assert_int_equal(decide(cut_short.plan, "f", "1"), VERDICT_FAIL);
    assert_int_equal(decide(cut_short.plan, "ppp", "1vv"), VERDICT_PASS);
    assert_int_equal(decide(cut_short.plan, "ppf", "1vv"), VERDICT_FAIL);
    verdict_add_run(&cut_short, RUN_FIRST, make('p'));
    struct run_result result = verdict_combine(&cut_short);
    assert_int_equal(verdict_of_run(&result), VERDICT_CANNOT_RUN);
    run_result_free(&result);
    verdict_runs_free(&cut_short);
}

static void mere_slowness_under_stalls_passes_with_a_warning(void **state)
{
    (void)state;
    struct run_result result = play(faults, "sp", "1w");
    assert_int_equal(verdict_of_run(&result), VERDICT_PASS);
    assert_non_null(strstr(text_get(&result.warnings), "summary of s"));
    run_result_free(&result);
    assert_int_equal(decide(faults, "sf", "1w"), VERDICT_FAIL);
    assert_int_equal(decide(faults, "skk", "1wc"), VERDICT_CANNOT_RUN);
}

static void a_violation_or_crash_under_stalls_is_not_run_without_them(void **state)
{
    (void)state;
    assert_int_equal(decide(faults, "Fp", "1r"), VERDICT_FAIL);
    assert_int_equal(decide(faults, "c", "1"), VERDICT_UNKNOWN);
}

static void a_possible_race_is_quoted_and_no_other_seed_excuses_it(void **state)
{
    (void)state;
    struct run_result result = play(faults, "rp", "1w"), passed = make('p');
    struct verdict_seeds seeds = {0};
    assert_string_equal(text_get(&result.expectations->summary), "summary of r");
    verdict_add_seed(&seeds, &passed);
    verdict_add_seed(&seeds, &result);
    assert_int_equal(verdict_of_seeds(&seeds).result, SUITE_UNKNOWN);
    run_result_free(&result);
    run_result_free(&passed);
    assert_int_equal(decide(faults, "rf", "1w"), VERDICT_FAIL);
}

/* Returns whether a run that has passed with this step is repeated without stalls. */
static bool is_repeated(uint64_t thread_stalls, struct nemesis_record record, bool started_late)
{
    struct run_result result = make('p');
    record.step = &(struct experiment_step){.action = EXPERIMENT_CHECK};
    result.thread_stalls = thread_stalls;
    if (record.proof == NEMESIS_UNPROVED)
        text_append(&result.blocking_steps, "the step has failed\n");
    verdict_blame_stalls(&(struct observations){.thread_stalls = thread_stalls,
                                                .started_late = started_late,
                                                .records = &record,
                                                .record_count = 1},
                         &result);
    bool repeats = verdict_find_stall_effect(&result) != NULL;
    assert_true(!repeats || verdict_of_run(&result) == VERDICT_CANNOT_RUN);
    run_result_free(&result);
    return repeats;
}

static void extra_time_is_slowness_but_a_step_that_fails_stands(void **state)
{
    (void)state;
    const struct nemesis_record timely = {.played_ns = 1, .proof = NEMESIS_PROVED};
    const struct nemesis_record late = {.played_ns = 1, .needed_extra_time = true};
    const struct nemesis_record never = {.needed_extra_time = true, .proof = NEMESIS_UNPROVED};
    const struct nemesis_record failed = {.played_ns = 1, .proof = NEMESIS_UNPROVED};
    assert_false(is_repeated(1, timely, false));
    assert_true(is_repeated(1, timely, true));
    assert_true(is_repeated(1, late, false));
    assert_false(is_repeated(0, late, false));
    assert_false(is_repeated(1, never, false));
    assert_false(is_repeated(1, failed, false));
}

/* The events are a fault (f), a stall of the machine (o), two seconds without an answer (s), an
 * exit with a declared status (q) and another crash (c). */
static struct run_result observe(enum experiment_expectation_kind kind, const char *events)
{
    static struct experiment experiment;
    struct experiment_expectation expectation = {
        .kind = kind, .within_ns = NS_PER_S, .share_ppb = 1};
    struct history_operation failed[] = {{.outcome = HISTORY_FAIL, .invoke_ns = 1},
                                         {.outcome = HISTORY_FAIL, .invoke_ns = 2 * NS_PER_S}};
    const struct nemesis_record fault = {
        .step = &(struct experiment_step){.action = EXPERIMENT_KILL}, .done_ns = 1};
    const struct periods periods = {.items = &(struct check_period){.end_ns = 3 * NS_PER_S},
                                    .count = 1,
                                    .stalls = &(struct check_stall){1, 2},
                                    .stall_count = strchr(events, 'o') != NULL};
    const struct observations observed = {
        .periods = &periods,
        .history = &(struct history){.operations = failed, .count = strchr(events, 's') ? 2 : 0},
        .records = &fault,
        .record_count = strchr(events, 'f') != NULL,
        .exits = &(struct nemesis_exit){.reports_no_quorum = strchr(events, 'q')},
        .exit_count = strpbrk(events, "qc") != NULL};
    struct run_result result = make(observed.record_count ? 'f' : 'p');
    result.crashes = observed.exit_count;
    experiment.expectations = &expectation;
    experiment.cluster.nodes = (char[][RULESET_NAME_MAX]){"n1"};
    verdict_note_overload(&experiment, &observed, &result);
    experiment.cluster.nodes = NULL;
    experiment.expectations = NULL;
    return result;
}

static void overload_excuses_only_what_the_control_run_shows_too(void **state)
{
    (void)state;
    static const struct {
        const char *first, *control;
        enum experiment_expectation_kind kind;
        enum verdict_outcome outcome;
    } cases[] = {{"fo", "os", EXPECT_RECOVERS, VERDICT_UNKNOWN},
                 {"fo", "o", EXPECT_RECOVERS, VERDICT_FAIL},
                 {"fo", "os", EXPECT_LATENCY, VERDICT_UNKNOWN},
                 {"fo", "s", EXPECT_LATENCY, VERDICT_FAIL},
                 {"f", NULL, EXPECT_RECOVERS, VERDICT_FAIL},
                 {"foq", "q", EXPECT_NO_CRASH, VERDICT_UNKNOWN},
                 {"foq", "oc", EXPECT_NO_CRASH, VERDICT_FAIL},
                 {"fq", NULL, EXPECT_NO_CRASH, VERDICT_FAIL},
                 {"foc", NULL, EXPECT_NO_CRASH, VERDICT_FAIL},
                 {"foq", NULL, EXPECT_LINEARIZABLE, VERDICT_FAIL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct verdict_runs runs = {.plan = faults};
        verdict_add_run(&runs, RUN_FIRST, observe(cases[i].kind, cases[i].first));
        assert_int_equal(verdict_next_run(&runs), cases[i].control ? RUN_CONTROL : RUN_NONE);
        if (cases[i].control)
            verdict_add_run(&runs, RUN_CONTROL, observe(cases[i].kind, cases[i].control));
        struct run_result result = verdict_combine(&runs);
        assert_int_equal(verdict_of_run(&result), cases[i].outcome);
        run_result_free(&result);
        verdict_runs_free(&runs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overload_excuses_only_what_the_control_run_shows_too),
        cmocka_unit_test(only_a_failed_part_of_the_test_gets_a_control_run),
        cmocka_unit_test(a_bare_control_run_confirms_that_no_run_step_is_the_fault),
        cmocka_unit_test(a_replay_passes_only_after_its_variations),
        cmocka_unit_test(mere_slowness_under_stalls_passes_with_a_warning),
        cmocka_unit_test(a_violation_or_crash_under_stalls_is_not_run_without_them),
        cmocka_unit_test(a_possible_race_is_quoted_and_no_other_seed_excuses_it),
        cmocka_unit_test(extra_time_is_slowness_but_a_step_that_fails_stands),
    };
    return cmocka_run_group_tests_name("runs", tests, NULL, NULL);
}
