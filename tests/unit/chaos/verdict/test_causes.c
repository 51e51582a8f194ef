#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/verdict/causes.h"
#include "chaos/verdict/runs.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

/* Each letter is one violation, and they are one second apart. */
static const struct {
    char letter;
    const char *expectation;
    enum expectation_subject subject;
    const char *kind, *signature;
    int status;
} letters[] = {
    {'a', "no node crashes", SUBJECT_CRASH, "crash", "torn", 1},
    {'b', "no node crashes", SUBJECT_CRASH, "crash", "empty", 1},
    {'c', "no node crashes", SUBJECT_CRASH, "crash", "torn", -1},
    {'A', "all nodes come back", SUBJECT_SERVICE, "crash", "torn", 1},
    {'s', "serves again", SUBJECT_SERVICE, "", "", 0},
    {'r', "recovers", SUBJECT_AVAILABILITY, "", "", 0},
    {'l', "linearizable", SUBJECT_DATA, "", "", 0},
    {'g', "linearizable", SUBJECT_DATA, "corrupt-value", "", 0},
    {'m', "minority stops", SUBJECT_SPLIT_BRAIN, "", "", 0},
    {'p', "logs never match", SUBJECT_LOG, "", "panic", 0},
};

static struct run_result fail_with(const char *script)
{
    struct run_result result = {0};
    for (const char *at = script; *at; at++) {
        size_t i = 0;
        while (letters[i].letter != *at)
            i++;
        struct result_expectation item = {.is_checked = true,
                                          .verdict = CHECK_FAIL,
                                          .cause = CAUSE_VIOLATION,
                                          .subject = letters[i].subject,
                                          .has_violation = true};
        item.violation.status = letters[i].status;
        item.violation.time_ns = (at - script + 1) * (int64_t)NS_PER_S;
        text_append(&item.text, "%s", letters[i].expectation);
        text_append(&item.violation.kind, "%s", letters[i].kind);
        text_append(&item.violation.signature, "%s", letters[i].signature);
        text_append(&item.violation.node, "n1");
        ARRAY_APPEND(result.expectations, result.expectation_count, item);
    }
    return result;
}

static void each_violation_follows_from_the_one_that_explains_it(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        /* the violations, their leads, and the first cause */
        {"sra", "aaa", "a"}, {"aA", "aa", "a"},   {"bA", "bA", "b"}, {"mlr", "mmm", "m"},
        {"mg", "gg", "g"},   {"lsa", "laa", "l"}, {"pa", "aa", "a"}, {"prsa", "paaa", "p"},
        {"rs", "rr", "r"},   {"rp", "pp", "p"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct run_result result = fail_with(cases[i][0]);
        char leads[8] = "";
        for (size_t k = 0; k < result.expectation_count; k++)
            leads[k] = cases[i][0][causes_find_lead(&result, &result.expectations[k]) -
                                   result.expectations];
        assert_string_equal(leads, cases[i][1]);
        assert_int_equal(cases[i][0][causes_find_first(&result) - result.expectations],
                         *cases[i][2]);
        run_result_free(&result);
    }
}

/* Returns the causes of a search whose only seed has one. */
static json_t *learn(const char *script)
{
    struct run_result result = fail_with(script);
    json_t *cause = json_object();
    causes_describe(&result, causes_find_first(&result), cause);
    causes_count_expectations(&result, causes_find_first(&result), cause);
    run_result_free(&result);
    return json_pack("[o]", cause);
}

static void a_cause_is_known_by_its_kind_status_and_signature(void **state)
{
    (void)state;
    static const struct {
        const char *first, *second;
        bool is_known;
    } cases[] = {{"a", "sa", true},  {"as", "A", true},  {"a", "b", false},  {"a", "c", false},
                 {"as", "s", false}, {"a", "al", false}, {"ml", "l", true},  {"l", "ml", true},
                 {"l", "m", false},  {"l", "g", false},  {"lr", "r", false}, {"a", "", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *known = learn(cases[i].first);
        struct run_result result = fail_with(cases[i].second);
        if (causes_are_known(known, &result) != cases[i].is_known)
            fail_msg("'%s' after '%s'", cases[i].second, cases[i].first);
        run_result_free(&result);
        json_decref(known);
    }
}

static void add_crashes(struct run_result *result, const char *script)
{
    struct run_result later = fail_with(script);
    for (size_t i = 0; i < later.expectation_count; i++) {
        later.expectations[i].violation.time_ns += 4 * (int64_t)NS_PER_S;
        causes_add_crash(result, later.expectations[i]);
    }
    later.expectation_count = 0;
    run_result_free(&later);
}

static void a_different_crash_in_the_same_run_is_another_cause(void **state)
{
    (void)state;
    json_t *known = learn("a");
    struct run_result first = fail_with("asrp");
    add_crashes(&first, "abb");
    json_t *object = run_result_encode(&first);
    struct run_result result = run_result_decode(object);
    const struct result_expectation *second = causes_lead_at(&result, 1);
    assert_ptr_equal(causes_lead_at(&result, 0), result.expectations);
    assert_string_equal(text_get(&second->violation.signature), "empty");
    assert_null(causes_lead_at(&result, 2));
    assert_ptr_equal(causes_find_lead(&result, &result.expectations[1]), result.expectations);
    assert_ptr_equal(causes_find_lead(&result, &result.expectations[3]), second);
    assert_false(causes_are_known(known, &result));
    /* A control run can show that the node is a job, which may exit. */
    for (size_t i = 0; i < result.expectation_count; i++)
        result.expectations[i].verdict = CHECK_UNKNOWN;
    assert_null(causes_lead_at(&result, 0));
    run_result_free(&first);
    run_result_free(&result);
    json_decref(object);
    json_decref(known);
}

static void only_a_new_cause_is_run_a_second_time(void **state)
{
    (void)state;
    json_t *known = learn("a");
    for (int is_new = 0; is_new < 2; is_new++) {
        struct verdict_runs runs = {.plan.known_causes = known};
        struct run_result result = fail_with(is_new ? "b" : "a");
        result.record = json_object();
        verdict_add_run(&runs, RUN_FIRST, result);
        assert_int_equal(verdict_next_run(&runs), is_new ? RUN_REPEAT : RUN_NONE);
        verdict_runs_free(&runs);
    }
    json_decref(known);
}

static void a_failure_that_a_control_run_may_confirm_keeps_its_time_and_node(void **state)
{
    (void)state;
    struct run_result result = fail_with("s");
    result.expectations->verdict = CHECK_UNKNOWN;
    result.expectations->has_violation = false;
    result.expectations->needs_baseline = true;
    json_t *object = run_result_encode(&result);
    struct run_result decoded = run_result_decode(object);
    assert_false(decoded.expectations->has_violation);
    assert_int_equal(decoded.expectations->violation.time_ns, NS_PER_S);
    assert_string_equal(text_get(&decoded.expectations->violation.node), "n1");
    run_result_free(&decoded);
    run_result_free(&result);
    json_decref(object);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_violation_follows_from_the_one_that_explains_it),
        cmocka_unit_test(a_cause_is_known_by_its_kind_status_and_signature),
        cmocka_unit_test(a_different_crash_in_the_same_run_is_another_cause),
        cmocka_unit_test(only_a_new_cause_is_run_a_second_time),
        cmocka_unit_test(a_failure_that_a_control_run_may_confirm_keeps_its_time_and_node),
    };
    return cmocka_run_group_tests_name("causes", tests, NULL, NULL);
}
