/* Tests the rules of verdict.h on results that are written by hand. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/array.h"

/* Each letter is a failed expectation about data, a split brain, a crash, service, availability,
 * freshness or a log, or "checks pass" (k). A dot passes, and '?' was not tested. */
static struct run_result make(const char *letters)
{
    static const char subjects[] = " dbcsafl";
    struct run_result result = {.is_complete = true};
    for (const char *at = letters; *at; at++) {
        struct result_expectation item = {.is_checked = true, .subject = SUBJECT_DATA};
        item.verdict = *at == '.' ? CHECK_PASS : *at == '?' ? CHECK_UNKNOWN : CHECK_FAIL;
        item.cause = *at == '.' ? CAUSE_NONE : *at == '?' ? CAUSE_DRAWN_FAULTS : CAUSE_VIOLATION;
        item.dependencies = TEST_HOST | (*at == 'k' ? TEST_CHECK : *at == 'd' ? TEST_CLIENT : 0);
        if (strchr(subjects, *at))
            item.subject = (uint64_t)(strchr(subjects, *at) - subjects);
        text_append(&item.text, "%c", *at);
        ARRAY_APPEND(result.expectations, result.expectation_count, item);
        result.crashes += *at == 'c';
    }
    return result;
}

static struct run_result with(struct run_result result, struct test_suspect suspect)
{
    text_append(&suspect.reason, "it is broken");
    ARRAY_APPEND(result.suspects, result.suspect_count, suspect);
    return result;
}

/* Every result goes through the codec, as it does on the way out of a child process. */
static struct run_result transfer(struct run_result result)
{
    json_t *object = run_result_encode(&result);
    struct run_result copy = run_result_decode(object);
    json_t *again = run_result_encode(&copy);
    assert_true(json_equal(object, again));
    json_decref(object);
    json_decref(again);
    run_result_free(&result);
    return copy;
}

static void a_zeroed_result_is_unknown(void **state)
{
    (void)state;
    struct verdict_seeds seeds = {0};
    assert_int_equal(verdict_of_check((struct check_result){0}.verdict), VERDICT_UNKNOWN);
    assert_int_equal(verdict_of_run(&(struct run_result){0}), VERDICT_UNKNOWN);
    assert_false(verdict_is_untested(&(struct run_result){0}));
    assert_int_equal(verdict_of_seeds(&seeds).result, SUITE_UNKNOWN);
}

static enum suite_result grade(struct run_result result, const char *known, bool is_list)
{
    char names[2][2] = {{known[0]}, {known[0] ? known[1] : (char)0}},
         *items[] = {names[0], names[1]};
    struct experiment_expected expected = {true, is_list, .failures = {items, strlen(known)}};
    result = transfer(result);
    enum suite_result found = verdict_grade(&result, &expected);
    run_result_free(&result);
    return found;
}

static void a_known_failure_never_hides_a_graver_one(void **state)
{
    (void)state;
    static const char *const hidden[] = {"ad", "ab", "ac", "ak", "ld", "lb", "lc",
                                         "sd", "sb", "fc", "as", "fs", "ls"};
    static const char *const covered[] = {"al", "sc", "db", "cs", "fd"};
    for (size_t i = 0; i < sizeof(hidden) / sizeof(hidden[0]); i++) {
        assert_int_equal(grade(make(hidden[i]), (char[]){hidden[i][0], 0}, false), SUITE_FAIL);
        assert_int_equal(grade(make(hidden[i]), hidden[i], true), SUITE_EXPECTED_FAIL);
        assert_int_equal(grade(make(hidden[i]), "", false), SUITE_EXPECTED_FAIL);
    }
    for (size_t i = 0; i < sizeof(covered) / sizeof(covered[0]); i++) {
        char known[] = {covered[i][0], 0};
        assert_int_equal(grade(make(covered[i]), known, false), SUITE_EXPECTED_FAIL);
        assert_int_equal(grade(make(covered[i]), known, true), SUITE_FAIL);
        assert_int_equal(grade(make(covered[i] + 1), known, false), SUITE_FAIL);
    }
    struct run_result crashed = make("a"), lost = make("fd"), dead = make("a?");
    crashed.crashes = 1;
    lost.has_lost_data = true;
    dead.expectations[1].cause = CAUSE_NO_SERVICE;
    assert_int_equal(grade(crashed, "a", false), SUITE_FAIL);
    assert_int_equal(grade(lost, "f", false), SUITE_FAIL);
    struct run_result never_seen = make("lf");
    never_seen.has_lost_data = true;
    assert_int_equal(grade(never_seen, "l", false), SUITE_FAIL);
    assert_int_equal(grade(make("lf"), "l", false), SUITE_EXPECTED_FAIL);
    assert_int_equal(grade(dead, "a", false), SUITE_UNKNOWN);
    struct run_result broken =
        with(make("cd"), (struct test_suspect){TEST_CLIENT, .is_broken = true});
    verdict_discount_broken(&broken);
    assert_int_equal(grade(broken, "c", false), SUITE_CANNOT_RUN);
}

static void a_listed_failure_does_not_excuse_an_untested_expectation(void **state)
{
    (void)state;
    for (int is_list = 0; is_list < 2; is_list++) {
        struct run_result result = make("a?");
        result.expectations[1].cause = CAUSE_EXPERIMENT;
        assert_int_equal(grade(result, "a", is_list),
                         is_list ? SUITE_UNKNOWN : SUITE_EXPECTED_FAIL);
    }
}

static void a_known_dip_never_covers_a_lasting_outage(void **state)
{
    (void)state;
    for (int is_list = 0; is_list < 2; is_list++) {
        struct run_result unlisted = make("a"), known = make("as");
        unlisted.ends_in_outage = known.ends_in_outage = true;
        assert_int_equal(grade(unlisted, "a", is_list), SUITE_FAIL);
        assert_int_equal(grade(known, is_list ? "as" : "s", is_list), SUITE_EXPECTED_FAIL);
    }
}

static void a_known_crash_covers_the_service_that_it_ends(void **state)
{
    (void)state;
    for (size_t known = 0; known < 2; known++) {
        struct run_result result = make("cs");
        text_append(&result.expectations[1].violation.kind, "crash");
        result.expectations[1].has_violation = true;
        assert_int_equal(grade(result, known ? "c" : "a", true),
                         known ? SUITE_EXPECTED_FAIL : SUITE_FAIL);
    }
}

static void known_duplicates_never_cover_a_loss(void **state)
{
    (void)state;
    for (size_t known = 0; known < 2; known++) {
        struct run_result result = make("2d");
        text_append(&result.expectations[0].violation.kind, "duplicate");
        result.expectations[0].has_violation = true;
        assert_int_equal(grade(result, known ? "d" : "2", false),
                         known ? SUITE_EXPECTED_FAIL : SUITE_FAIL);
    }
}

static enum verdict_outcome control(struct run_result result, struct run_result other)
{
    result = transfer(result);
    other = transfer(other);
    verdict_apply_control(&result, &other, NULL);
    enum verdict_outcome outcome = verdict_of_run(&result);
    bool is_broken = result.run_error.length;
    run_result_free(&other);
    assert_int_equal(grade(result, "", false) == SUITE_CANNOT_RUN, is_broken);
    return outcome;
}

static void only_the_same_failure_in_the_control_breaks_a_test(void **state)
{
    (void)state;
    const struct test_suspect check = {TEST_CHECK, .id = 1, .status = 1},
                              client = {.part = TEST_CLIENT};
    const struct test_suspect other = {TEST_CHECK, .id = 2, .status = 1};
    const struct test_suspect timeout = {TEST_CHECK, .id = 1, .status = -1};
    const struct test_suspect aimed = {TEST_CHECK, .id = 1, .status = 1, .needs_fault = true};
    assert_int_equal(control(with(make("k"), check), with(make("k"), check)), VERDICT_CANNOT_RUN);
    assert_int_equal(control(with(make("k"), check), make(".")), VERDICT_FAIL);
    assert_int_equal(control(with(make("k"), check), (struct run_result){0}), VERDICT_FAIL);
    assert_int_equal(control(with(make("k"), check), with(make("k"), other)), VERDICT_FAIL);
    assert_int_equal(control(with(make("k"), check), with(make("k"), timeout)), VERDICT_FAIL);
    assert_int_equal(control(with(make("k"), aimed), with(make("k"), check)), VERDICT_FAIL);
    assert_int_equal(control(with(make("kd"), check), with(make("kd"), check)), VERDICT_FAIL);
    assert_int_equal(control(with(with(make("k"), other), check), with(make("k"), check)),
                     VERDICT_FAIL);
    assert_int_equal(control(with(make("d"), client), with(make("d"), client)), VERDICT_CANNOT_RUN);
    assert_int_equal(control(with(make("db"), client), with(make("d"), client)), VERDICT_FAIL);
    struct run_result silent = with(make("?"), client);
    silent.expectations->doubts_client = true;
    assert_int_equal(control(silent, make(".")), VERDICT_FAIL);
}

/* Returns the grade of a known failure of one check, and checks what the report says of it. */
static enum suite_result grade_after(struct test_suspect check, struct run_result other,
                                     const char *phrase)
{
    struct run_result result = with(make("k"), check);
    verdict_apply_control(&result, &other, NULL);
    assert_true(strstr(text_get(&result.notes), phrase) ||
                strstr(text_get(&result.warnings), phrase));
    assert_int_equal(strstr(text_get(&result.notes), "does not happen") != NULL,
                     other.succeeded_steps != NULL);
    run_result_free(&other);
    return grade(result, "k", true);
}

static void a_control_run_says_what_it_has_tried(void **state)
{
    (void)state;
    const struct test_suspect check = {TEST_CHECK, .id = 1, .status = 1};
    struct run_result passed = make("."), refused = {.was_refused = true};
    struct run_result other = with(make("k"), check), tainted = with(make("k"), check);
    passed.succeeded_steps = json_pack("[i]", 1);
    text_append(&other.suspects->message, "0123abcd ");
    tainted.saw_leftovers = true;
    assert_int_equal(grade_after(check, passed, "does not happen"), SUITE_EXPECTED_FAIL);
    assert_int_equal(grade_after(check, make("."), "was not tried"), SUITE_EXPECTED_FAIL);
    assert_int_equal(grade_after(check, other, "in another way"), SUITE_UNKNOWN);
    assert_int_equal(grade_after(check, with(make("k"), check), "same failure"), SUITE_CANNOT_RUN);
    assert_int_equal(grade_after(check, (struct run_result){0}, "did not finish"), SUITE_UNKNOWN);
    assert_int_equal(grade_after(check, refused, "was not tried"), SUITE_UNKNOWN);
    assert_int_equal(grade_after(check, tainted, "may be broken"), SUITE_UNKNOWN);
}

static enum suite_result add(struct verdict_seeds *seeds, const char *letters, uint64_t met,
                             uint64_t missed)
{
    struct run_result result = make(letters);
    result.conditions = (struct check_conditions){met, missed};
    result = transfer(result);
    verdict_add_seed(seeds, &result);
    run_result_free(&result);
    return verdict_of_seeds(seeds).result;
}

static void a_missed_condition_must_be_met_by_another_seed(void **state)
{
    (void)state;
    struct verdict_seeds seeds = {0};
    assert_int_equal(add(&seeds, "?", 0, 0), SUITE_UNKNOWN);
    assert_int_equal(add(&seeds, ".", 0, 0), SUITE_PASS);
    assert_int_equal(add(&seeds, "?", 0, 2), SUITE_UNKNOWN);
    assert_int_equal(verdict_of_seeds(&seeds).deciding.first, 2);
    assert_int_equal(add(&seeds, ".", 1, 0), SUITE_UNKNOWN);
    assert_int_equal(add(&seeds, ".", 2, 0), SUITE_PASS);
    assert_int_equal(verdict_of_seeds(&seeds).excused, 2);
}

static void a_suite_draws_seeds_while_all_are_untested(void **state)
{
    (void)state;
    struct verdict_seeds seeds = {0},
                         known = {.expected = &(struct experiment_expected){.fails = true}};
    assert_false(verdict_needs_another_seed(&seeds));
    add(&seeds, "?", 0, 0);
    assert_true(verdict_needs_another_seed(&seeds));
    add(&seeds, ".", 0, 0);
    assert_false(verdict_needs_another_seed(&seeds));
    add(&known, ".", 0, 0);
    assert_true(verdict_needs_another_seed(&known));
    add(&known, "d", 0, 0);
    assert_false(verdict_needs_another_seed(&known));
}

static void a_search_stops_at_a_broken_test_that_has_never_worked(void **state)
{
    (void)state;
    struct verdict_seeds seeds = {0};
    struct run_result broken =
        with(make("k"), (struct test_suspect){TEST_CHECK, .is_broken = true});
    assert_false(verdict_proves_test_broken(&seeds, &broken));
    verdict_discount_broken(&broken);
    add(&seeds, "?", 0, 0);
    assert_true(verdict_proves_test_broken(&seeds, &broken));
    add(&seeds, ".", 0, 0);
    assert_false(verdict_proves_test_broken(&seeds, &broken));
    broken.drawn = json_pack("[i]", 0);
    assert_false(verdict_proves_test_broken(&(struct verdict_seeds){0}, &broken));
    run_result_free(&broken);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_zeroed_result_is_unknown),
        cmocka_unit_test(a_known_failure_never_hides_a_graver_one),
        cmocka_unit_test(only_the_same_failure_in_the_control_breaks_a_test),
        cmocka_unit_test(a_missed_condition_must_be_met_by_another_seed),
        cmocka_unit_test(a_listed_failure_does_not_excuse_an_untested_expectation),
        cmocka_unit_test(a_known_dip_never_covers_a_lasting_outage),
        cmocka_unit_test(a_known_crash_covers_the_service_that_it_ends),
        cmocka_unit_test(known_duplicates_never_cover_a_loss),
        cmocka_unit_test(a_control_run_says_what_it_has_tried),
        cmocka_unit_test(a_suite_draws_seeds_while_all_are_untested),
        cmocka_unit_test(a_search_stops_at_a_broken_test_that_has_never_worked),
    };
    return cmocka_run_group_tests_name("verdict", tests, NULL, NULL);
}
