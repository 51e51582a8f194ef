/* Tests the comparison of two tries. The results are written with ' for ". */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/try/diff.h"

#define RESULT(verdict, rows, rest) "{'verdict': '" verdict "', 'rows': [" rows "]" rest "}"
#define ROW(name, result) "{'fault': '" name "', 'result': '" result "'}"
#define FINDING(expectation, variant)                                                              \
    ", 'findings': [{'headline': 'It broke', 'expectation': '" expectation                         \
    "', 'variant': " variant ", 'rows': ['kill db']}]"
#define FAILOVER(name, ms)                                                                         \
    "{'fault': '" name "', 'result': 'pass', 'effect': {'steps': [''], 'others': {'after_ns': " ms \
    "000000}}}"
#define OUTAGE(fault_s, outage_s)                                                                  \
    "{'fault': 'kill db', 'result': 'pass', 'effect': {'steps': [''], 'length_ns': " fault_s       \
    "e9, 'outages': "                                                                              \
    "[{'node': null, 'failed': 9, 'length_ns': " outage_s "e9}]}}"

static const char BROKEN[] = RESULT("fail", ROW("kill db", "fail"), FINDING("once", "null"));

static json_t *parse(const char *source)
{
    [[gnu::cleanup(text_free)]] struct text content = {};
    struct error error = {};
    json_t *result;
    for (; *source; source++)
        text_append(&content, "%c", *source == '\'' ? '"' : *source);
    if (diff_parse(&content, "try.json", &result, &error) < 0)
        fail_msg("%s", error.message);
    return result;
}

static void assert_diff(const char *first, const char *second, const char *present,
                        const char *absent)
{
    json_auto_t *a = parse(first), *b = parse(second), *difference = diff_compare(a, b);
    [[gnu::cleanup(text_free)]] struct text out = {};
    diff_append(difference, &out);
    if (!strstr(out.data, present) || strstr(out.data, absent))
        fail_msg("expected '%s' and no '%s' in: %s", present, absent, out.data);
}

static void a_finding_is_gone_only_if_its_row_was_tested_for_it_again(void **)
{
    static const char fixed[] =
        RESULT("pass", ROW("kill db", "pass"), ", 'expectations': ['once']");
    assert_diff(BROKEN, fixed, "gone:      It broke, under 'kill db'.", "unknown");
    assert_diff(fixed, BROKEN, "new:       It broke", "gone");
    assert_diff(BROKEN, BROKEN, "remaining: It broke", "new");
    assert_diff(BROKEN, RESULT("pass", ROW("kill web", "pass"), ""), "unknown:", "gone");
    assert_diff(BROKEN, RESULT("unknown", ROW("kill db", "unknown"), ""), "unknown:", "gone");
    assert_diff(BROKEN, RESULT("pass", ROW("kill db", "pass"), ", 'expectations': []"),
                "unknown:", "gone");
}

static void another_crash_is_a_new_finding(void **)
{
    static const char first[] = RESULT("fail", ROW("kill db", "fail"), FINDING("crash", "'a'"));
    static const char second[] = RESULT("fail", ROW("kill db", "fail"), FINDING("crash", "'b'"));
    assert_diff(first, second, "new:", "remaining");
    assert_diff(first, second, "gone:", "remaining");
}

static void a_result_of_the_first_format_opens(void **)
{
    static const char old[] = RESULT(
        "fail", "{'fault': 'kill db', 'result': 'fail', 'findings': {'once': '2 of 9'}}", "");
    assert_diff(old, BROKEN, "remaining:", "new");
    assert_diff(old, RESULT("pass", ROW("kill db", "pass"), ""), "gone:      'once' failed", "new");
}

static void only_a_time_beyond_its_spread_has_changed(void **)
{
    static const char quick[] =
        RESULT("pass", FAILOVER("a", "700") "," FAILOVER("b", "1400") "," FAILOVER("c", "900"), "");
    static const char alike[] = RESULT(
        "pass", FAILOVER("a", "1400") "," FAILOVER("b", "800") "," FAILOVER("c", "1300"), "");
    static const char slow[] = RESULT("pass", FAILOVER("a", "3100") "," FAILOVER("c", "4100"), "");
    assert_diff(quick, alike, "No time has changed", "median");
    assert_diff(quick, slow, "0.9 s     3.6 s     1.0 s", "No time");
    assert_diff(RESULT("pass", OUTAGE("10", "10.4"), ""), RESULT("pass", OUTAGE("10", "25"), ""),
                "outage under 'kill db'", "No time");
    assert_diff(RESULT("pass", OUTAGE("10", "10.4"), ""), RESULT("pass", OUTAGE("25", "25.2"), ""),
                "No time has changed", "outage");
}

static void another_file_is_refused(void **)
{
    static const char *const cases[][2] = {{"{\n  rows", "line 2"}, {"[]", "no result of"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        [[gnu::cleanup(text_free)]] struct text content = {};
        struct error error = {};
        json_t *result;
        text_append(&content, "%s", cases[i][0]);
        assert_true(diff_parse(&content, "a.json", &result, &error) < 0);
        assert_string_equal(error.place, "a.json");
        assert_non_null(strstr(error.message, cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_finding_is_gone_only_if_its_row_was_tested_for_it_again),
        cmocka_unit_test(another_crash_is_a_new_finding),
        cmocka_unit_test(a_result_of_the_first_format_opens),
        cmocka_unit_test(only_a_time_beyond_its_spread_has_changed),
        cmocka_unit_test(another_file_is_refused),
    };
    return cmocka_run_group_tests_name("try/diff", tests, NULL, NULL);
}
