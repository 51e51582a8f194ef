/* Tests the explanations and limits of the checker of string stores. test_oracle_kv.c compares its
 * verdicts with a search through every order. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/kv.h"
#include "proxy/base/text_file.h"
#include "tests/lib/histories.h"

/* ---- explanations ---- */

static void assert_explanation(const char *lines, const char *expected)
{
    struct kv_history history;
    struct kv_registers registers;
    struct check_linearizable result;
    struct text why = {0};
    struct error error = {0};
    assert_int_equal(kv_parse(lines, strlen(lines), "told", &history, &error), 0);
    check_kv(&history, NULL, &registers, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    kv_explain(&history, &registers, &result, &why);
    if (!strstr(text_get(&why), expected))
        fail_msg("'%s' is not in\n%s", expected, text_get(&why));
    text_free(&why);
    check_linearizable_free(&result);
    kv_registers_free(&registers);
    kv_history_free(&history);
}

#define CALL(process, f, value)                                                                    \
    "{:process " process ", :type :invoke, :f :" f ", :key \"a\", :value \"" value "\"}\n"
#define END(process, f, value)                                                                     \
    "{:process " process ", :type :ok, :f :" f ", :key \"a\", :value \"" value "\"}\n"

static void a_lost_append_is_explained(void **state)
{
    (void)state;
    assert_explanation(
        CALL("0", "append", "one ") END("0", "append", "one ") CALL("1", "append", "two ")
            END("1", "append", "two ") CALL("2", "get", "") END("2", "get", "one "),
        "line 6 read the string without \"two \", whose append had returned in line 4.\n");
}

static void a_read_of_a_future_write_is_explained(void **state)
{
    (void)state;
    assert_explanation(CALL("0", "get", "") END("0", "get", "one ") CALL("1", "put", "one ")
                           END("1", "put", "one "),
                       "\"one \" was visible in line 2, before line 3 invoked its put.\n");
    assert_explanation(
        CALL("0", "append", "one ") END("0", "append", "one ") CALL("0", "get", "")
            END("0", "get", "one one ") CALL("0", "append", "one ") END("0", "append", "one "),
        "\"one \" had been appended 2 times by line 4, but only 1 such appends had begun.\n");
}

/* A get returns a string that a put had replaced. */
static void a_stale_read_is_explained(void **state)
{
    (void)state;
    assert_explanation(
        CALL("0", "put", "one ") END("0", "put", "one ") CALL("0", "put", "two ")
            END("0", "put", "two ") CALL("1", "get", "") END("1", "get", "one "),
        "line 6 read the string without \"two \", whose put had returned in line 4; it "
        "began with the put of line 1.\n");
    assert_explanation(
        CALL("0", "put", "one ") END("0", "put", "one ") CALL("1", "get", "") END("1", "get", ""),
        "line 4 read the string without \"one \", whose put had returned in line 2.\n");
}

/* All the calls overlap. */
static void a_fork_is_explained(void **state)
{
    (void)state;
    assert_explanation(
        CALL("0", "put", "one ") CALL("1", "append", "two ") CALL("2", "append", "six ")
            CALL("3", "get", "") CALL("4", "get", "") END("0", "put", "one ")
                END("1", "append", "two ") END("2", "append", "six ") END("3", "get", "one two ")
                    END("4", "get", "one six "),
        "\"two \" and \"six \" were both appended directly after \"one \", so neither "
        "append saw the other.\n");
}

/* One of two equal appends was lost, but it is unknown which. */
static void equal_appends_are_reported_together(void **state)
{
    (void)state;
    static const char *const calls[] = {"0, :type :invoke, :f :append",
                                        "1, :type :invoke, :f :append", "0, :type :ok, :f :append",
                                        "1, :type :ok, :f :append"};
    struct text lines = {0}, why = {0};
    struct kv_history history;
    struct kv_registers registers;
    struct check_linearizable result;
    struct error error = {0};
    for (int i = 0; i < 4; i++)
        text_append(&lines, "{:process %s, :key \"a\", :value \"x\"}\n", calls[i]);
    text_append(&lines, "{:process 0, :type :invoke, :f :get, :key \"a\", :value nil}\n"
                        "{:process 0, :type :ok, :f :get, :key \"a\", :value \"x\"}\n");
    assert_int_equal(kv_parse(text_get(&lines), lines.length, "alike", &history, &error), 0);
    check_kv(&history, NULL, &registers, &result);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_int_equal(registers.searched, 0);
    assert_int_equal(result.counterexample_count, 3);
    kv_explain(&history, &registers, &result, &why);
    assert_non_null(
        strstr(text_get(&why), "line 6 read \"x\" 1 times, but 2 appends of it had returned.\n"));
    text_free(&why);
    text_free(&lines);
    check_linearizable_free(&result);
    kv_registers_free(&registers);
    kv_history_free(&history);
}

/* The append and the get suffice, however long the string is. */
static void a_lost_append_has_a_small_counterexample(void **state)
{
    (void)state;
    enum { APPENDS = 400, LOST = 200 };
    struct text lines = {0}, string = {0};
    for (int i = 0; i < APPENDS; i++) {
        for (int end = 0; end < 2; end++)
            text_append(&lines, "{:process 0 :type :%s :f :append :key \"a\" :value \"%d,\"}\n",
                        end ? "ok" : "invoke", i);
        if (i != LOST)
            text_append(&string, "%d,", i);
    }
    text_append(&lines,
                "{:process 1 :type :invoke :f :get :key \"a\"}\n"
                "{:process 1 :type :ok :f :get :key \"a\" :value \"%s\"}\n",
                text_get(&string));
    assert_explanation(
        text_get(&lines),
        "  c0 append \"200,\", line 401 to 402\n"
        "  c1 get \"...392,393,394,395,396,397,398,399,\", line 801 to 802\n"
        "  why: line 802 read the string without \"200,\", whose append had returned in "
        "line 402.\n");
    text_free(&lines);
    text_free(&string);
}

/* This must also work among many equal appends. */
static void an_unwritten_string_is_explained(void **state)
{
    (void)state;
    struct text lines = {0};
    for (int i = 0; i < 60; i++)
        text_append(&lines, CALL("0", "append", "x,") END("0", "append", "x,"));
    text_append(&lines, CALL("1", "get", "") END("1", "get", "x,x,x,") CALL("1", "get", "")
                            END("1", "get", "x,x,yx,"));
    assert_explanation(
        text_get(&lines),
        "line 124 read a string that does not consist of what was put and appended.\n");
    text_free(&lines);
}

/* ---- bounds ------------------------------------------------------------------------------------
 */

static void append_change(struct text *lines, const char *key, const char *function,
                          const char *value)
{
    for (int i = 0; i < 2; i++)
        text_append(lines, "{:process 0, :type :%s, :f :%s, :key \"%s\", :value \"%s\"}\n",
                    i ? "ok" : "invoke", function, key, value);
}

static void a_loss_among_equal_appends_is_explained_by_length(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"append", "x",
         "length 2000, but the length had to be at least 2001: 2001 from 2001 appends that had"},
        {"put", "p", "at least 211: 1 at the put of line 2, then 210 from 210 appends"},
        {"put", "xx",
         "line 424 read a string of length 211, but the length had to be at least 212: 2 at"},
        {"get", "", "at least 210: 0 at the get of line 2, then 210 from 210 appends"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text lines = {0}, string = {0};
        append_change(&lines, "a", cases[i][0], cases[i][1]);
        /* These are too many appends to list, and shrinking them all would take minutes. */
        int appends = i ? 210 : 2000;
        for (int j = 0; j < appends; j++) {
            append_change(&lines, "a", "append", "x");
            text_append(&string, "%s", j ? "x" : cases[i][1]);
        }
        append_change(&lines, "a", "get", text_get(&string));
        assert_explanation(text_get(&lines), cases[i][2]);
        text_free(&lines);
        text_free(&string);
    }
}

/* Adds concurrent appends that are prefixes of each other, and a get that no order explains. */
static void append_hard_key(struct text *lines, const char *key)
{
    enum { APPENDS = 60 };
    for (int i = 0; i < 2 * APPENDS; i++)
        text_append(lines, "{:process %d, :type :%s, :f :append, :key \"%s\", :value \"%.*s\"}\n",
                    i % APPENDS, i < APPENDS ? "invoke" : "ok", key, 1 + i % APPENDS,
                    "xyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxyxy");
    append_change(lines, key, "get", "xyyxz");
}

/* Checks and frees the lines. Returns the verdict, and copies its key and reason. */
static enum check_verdict check_lines(struct text *lines,
                                      const struct check_linearizable_limits *limits, char *key,
                                      char *reason)
{
    struct kv_history history;
    struct kv_registers registers;
    struct check_linearizable result;
    struct error error = {0};
    assert_int_equal(kv_parse(text_get(lines), lines->length, "lines", &history, &error), 0);
    check_kv(&history, limits, &registers, &result);
    enum check_verdict verdict = result.verdict;
    memcpy(key, result.key, sizeof(result.key));
    memcpy(reason, result.reason, sizeof(result.reason));
    if (limits->steps)
        assert_in_range(result.steps, 0, 2 * limits->steps);
    check_linearizable_free(&result);
    kv_registers_free(&registers);
    kv_history_free(&history);
    text_free(lines);
    return verdict;
}

static void an_undecided_key_does_not_hide_a_failing_key(void **state)
{
    (void)state;
    struct check_linearizable_limits limits = {.steps = 3000000};
    char key[HISTORY_KEY_MAX], reason[256];
    struct text lines = {0};
    append_hard_key(&lines, "a");
    assert_int_equal(check_lines(&lines, &limits, key, reason), CHECK_UNKNOWN);
    assert_string_equal(key, "a");
    append_hard_key(&lines, "a");
    append_change(&lines, "b", "append", "v");
    append_change(&lines, "b", "append", "vv");
    append_change(&lines, "b", "get", "v");
    assert_int_equal(check_lines(&lines, &limits, key, reason), CHECK_FAIL);
    assert_string_equal(key, "b");
}

static void the_exceeded_limit_is_named(void **state)
{
    (void)state;
    atomic_bool stop = true;
    const struct {
        struct check_linearizable_limits limits;
        const char *reason;
    } cases[] = {{{.memory_bytes = 1000}, "61 operations don't fit into 1 MiB"},
                 {{.memory_bytes = 12000}, "ran out of memory after 0 of 61 operations of key 'a'"},
                 {{.memory_bytes = 1 << 20}, "ran out of memory after "},
                 {{.steps = 100000}, "ran out of steps after "},
                 {{.stop = &stop}, "ran out of time after 0 of 61 operations of key 'a'"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char key[HISTORY_KEY_MAX], reason[256];
        struct text lines = {0};
        append_hard_key(&lines, "a");
        assert_int_equal(check_lines(&lines, &cases[i].limits, key, reason), CHECK_UNKNOWN);
        if (strncmp(reason, cases[i].reason, strlen(cases[i].reason)) != 0)
            assert_string_equal(reason, cases[i].reason);
    }
}

static void backwards(void *context, size_t count, void (*piece)(void *argument, size_t i),
                      void *argument)
{
    *(size_t *)context += count;
    while (count > 0)
        piece(argument, --count);
}

/* The first failing key by name is reported, in whichever order the keys are checked. */
static void a_parallel_check_reports_the_first_failing_key(void **state)
{
    (void)state;
    size_t checked = 0;
    struct check_linearizable_limits limits = {
        .each = backwards, .each_context = &checked, .threads = 2};
    char key[HISTORY_KEY_MAX], reason[256];
    struct text lines = {0};
    for (const char *name = "e\0d\0c\0b\0a\0"; *name; name += 2) {
        append_change(&lines, name, "put", "x");
        append_change(&lines, name, "get", *name == 'b' || *name == 'd' ? "y" : "x");
    }
    assert_int_equal(check_lines(&lines, &limits, key, reason), CHECK_FAIL);
    assert_string_equal(key, "b");
    assert_int_equal(checked, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_append_is_explained),
        cmocka_unit_test(a_read_of_a_future_write_is_explained),
        cmocka_unit_test(a_stale_read_is_explained),
        cmocka_unit_test(a_fork_is_explained),
        cmocka_unit_test(equal_appends_are_reported_together),
        cmocka_unit_test(a_lost_append_has_a_small_counterexample),
        cmocka_unit_test(an_unwritten_string_is_explained),
        cmocka_unit_test(a_loss_among_equal_appends_is_explained_by_length),
        cmocka_unit_test(an_undecided_key_does_not_hide_a_failing_key),
        cmocka_unit_test(the_exceeded_limit_is_named),
        cmocka_unit_test(a_parallel_check_reports_the_first_failing_key),
    };
    return cmocka_run_group_tests_name("check/kv", tests, NULL, NULL);
}
