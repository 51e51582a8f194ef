/* Tests the parsing of clock rules, and their exact effect in virtual time. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/clock_words.h"

#define MS INT64_C(1000000)
#define SECOND (1000 * MS)

static int parse(const char *line, struct clock_rule *rule, struct error *error)
{
    char copy[200];
    const char *words[16];
    size_t count = 0;
    snprintf(copy, sizeof(copy), "%s", line);
    for (char *rest = copy; rest;)
        words[count++] = strsep(&rest, " ");
    return clock_rule_parse(words, count, rule, error);
}

static void set(struct clock_shift *shift, const char *line, int64_t now_ns)
{
    struct clock_rule rule;
    assert_int_equal(parse(line, &rule, NULL), 0);
    clock_shift_set(shift, &rule, now_ns);
}

static void a_strobe_alternates_around_the_offset(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "+1s strobe ±200ms every 10ms", 7);
    assert_int_equal(clock_shift_at(&shift, 7), 1200 * MS);
    assert_int_equal(clock_shift_at(&shift, 6 + 10 * MS), 1200 * MS);
    assert_int_equal(clock_shift_at(&shift, 7 + 10 * MS), 800 * MS);
    assert_int_equal(clock_shift_at(&shift, 7 + 20 * MS), 1200 * MS);
    set(&shift, "+1s", 15 * MS);
    assert_int_equal(clock_shift_at(&shift, 15 * MS), SECOND);
}

static void a_clock_steps_exactly_after_the_delay(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "step -5s after 10s", SECOND);
    set(&shift, "step -5s after 10s", 9 * SECOND); /* The same rule does not restart the timer. */
    assert_int_equal(clock_shift_at(&shift, 11 * SECOND - 1), 0);
    assert_int_equal(clock_shift_at(&shift, 11 * SECOND), -5 * SECOND);
}

static void a_frozen_clock_resumes_where_it_stopped(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "+2ms freeze", SECOND);
    for (int64_t now_ns = SECOND; now_ns < 9 * SECOND; now_ns += 123456789)
        assert_int_equal(now_ns + clock_shift_at(&shift, now_ns), 1002 * MS);
    set(&shift, "+2ms", 9 * SECOND);
    assert_int_equal(10 * SECOND + clock_shift_at(&shift, 10 * SECOND), 2002 * MS);
}

static void a_slew_reaches_its_offset_gradually_and_stops(void **state)
{
    (void)state;
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        struct clock_shift shift = {0};
        set(&shift, sign < 0 ? "-3ms drift -50ppm" : "+3ms drift 50ppm", 0);
        set(&shift, "reset slew 500ppm", 100 * SECOND);
        assert_int_equal(clock_shift_at(&shift, 100 * SECOND), sign * 8 * MS);
        assert_int_equal(clock_shift_at(&shift, 108 * SECOND), sign * 4 * MS);
        assert_int_equal(clock_shift_at(&shift, 116 * SECOND), 0);
        assert_int_equal(clock_shift_at(&shift, INT64_MAX), 0);
        set(&shift, "+1s slew 10%", 200 * SECOND);
        assert_int_equal(clock_shift_at(&shift, 201 * SECOND), 100 * MS);
        assert_int_equal(clock_shift_at(&shift, 999 * SECOND), SECOND);
    }
}

static void an_interrupted_slew_does_not_carry_over(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "+1h slew 500ppm", 0);
    set(&shift, "+1h", SECOND);
    assert_int_equal(clock_shift_at(&shift, SECOND), 3600 * SECOND);
    set(&shift, "reset slew 10%", 2 * SECOND);
    set(&shift, "drift 1% slew 20%", 12 * SECOND);
    assert_int_equal(clock_shift_at(&shift, 12 * SECOND), 3599 * SECOND);
    set(&shift, "+2ms", 13 * SECOND);
    assert_int_equal(clock_shift_at(&shift, 13 * SECOND), 12 * MS); /* The drift has added 10 ms. */
}

static void a_date_overrides_accumulated_drift(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "+1h drift 10x", 0);
    set(&shift, "2038-01-19T03:14:07Z", 5 * SECOND);
    assert_int_equal(5 * SECOND + clock_shift_at(&shift, 5 * SECOND), INT32_MAX * SECOND);
    assert_int_equal(6 * SECOND + clock_shift_at(&shift, 6 * SECOND), INT32_MAX * SECOND + SECOND);
    set(&shift, "+2ms", 7 * SECOND);
    assert_int_equal(clock_shift_at(&shift, 7 * SECOND), 2 * MS);
}

static void the_fastest_clock_does_not_overflow(void **state)
{
    struct clock_shift shift = {0};
    (void)state;
    set(&shift, "drift 10x", 0);
    assert_int_equal(clock_shift_at(&shift, 100 * SECOND - 1), 900 * SECOND - 9);
    assert_int_equal(clock_shift_at(&shift, INT64_MAX), INT64_MAX);
    assert_int_equal(clock_shift_real_interval(&shift, 10 * SECOND - 1), SECOND);
    assert_int_equal(clock_shift_real_interval(&shift, 19500 * MS), 1950 * MS);
}

static void rules_are_formatted_in_canonical_form(void **state)
{
    static const char *const cases[][2] = {
        {"drift 0", "true time"},
        {"drift 1x", "true time"},
        {"drift 0x", "freeze"},
        {"drift 1.0001×", "drift 100ppm"},
        {"drift 10x", "drift 10x"},
        {"drift 2.5x", "drift 2.5x"},
        {"1970-01-01", "1970-01-01T00:00:00Z"},
        {"2000-02-29T23:30:00-01:30 freeze", "2000-03-01T01:00:00Z freeze"},
        {"2119-12-31T23:59:59Z", "2119-12-31T23:59:59Z"},
        {"slew 5ppm", "reset slew 5ppm"},
        {"-1s every 1ms strobe +-2ms", "-1s strobe ±2ms every 1ms"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct clock_rule rule;
        struct text text = {0};
        assert_int_equal(parse(cases[i][0], &rule, NULL), 0);
        clock_rule_format(&rule, &text);
        assert_string_equal(text_get(&text), cases[i][1]);
        text_free(&text);
    }
}

static void invalid_clock_rules_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"strobe 1s", "given together"},
        {"after 1s", "given together"},
        {"drift 10.1x", "0x to 10x"},
        {"slew 3x", "at most 100%"},
        {"2038-01-19 slew 1%", "can't be combined"},
        {"+1s date 2038-01-19", "can't be combined"},
        {"2038-01-19 date 2038-01-19", "twice"},
        {"2038-01-19T03:14:00", "not a date"},
        {"2038-01-19T24:00:00Z", "not a date"},
        {"2038-01-19T03:14:00Zx", "not a date"},
        {"2038-13-01", "not a date"},
        {"2100-02-29", "not a date"},
        {"1970-01-01T00:00:00+01:00", "1970 to 2119"},
        {"2120-01-01", "1970 to 2119"},
        {"freeze drift 1ppm", "twice"},
        {"reset freeze", "unexpected"},
        {"+1s +2s", "unexpected"},
        {"drift", "unexpected"},
        {"slew -1ppm", "unsigned"},
        {"+40000d", "100 years"},
        {"+36525d step +1ns after 1s", "must add up to at most"},
        {"-36525d strobe 1ns every 1s step +1s after 1s", "must add up to at most"},
        {"+36525d strobe 36525d every 1s step +36525d after 1s", "must add up to at most"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct clock_rule rule = {0};
        struct error error = {0};
        assert_int_equal(parse(cases[i][0], &rule, &error), -EINVAL);
        assert_non_null(strstr(error.message, cases[i][1]));
        assert_true(clock_rule_is_true(&rule));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_strobe_alternates_around_the_offset),
        cmocka_unit_test(a_clock_steps_exactly_after_the_delay),
        cmocka_unit_test(a_frozen_clock_resumes_where_it_stopped),
        cmocka_unit_test(a_slew_reaches_its_offset_gradually_and_stops),
        cmocka_unit_test(an_interrupted_slew_does_not_carry_over),
        cmocka_unit_test(a_date_overrides_accumulated_drift),
        cmocka_unit_test(the_fastest_clock_does_not_overflow),
        cmocka_unit_test(rules_are_formatted_in_canonical_form),
        cmocka_unit_test(invalid_clock_rules_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
