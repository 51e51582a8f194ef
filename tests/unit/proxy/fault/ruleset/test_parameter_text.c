/* Tests the parsing of fault parameters. The round trip is tested in ctl, which formats them. */
#include "tests/unit/proxy/fault/harness.h"

#include <errno.h>

#include "proxy/fault/ruleset_parameter_text.h"

static struct error error;

static int write_text(struct ruleset_fault *fault, const char *name, const char *text)
{
    const struct ruleset_parameter *row = ruleset_parameter_find(fault->type, name, strlen(name));
    assert_non_null(row);
    error = (struct error){0};
    return ruleset_parameter_write(row, fault, text, &error);
}

static void parameter_names_omit_the_unit_suffix(void **state)
{
    (void)state;
    static const struct {
        enum ruleset_fault_type type;
        const char *name, *key; /* `key` is NULL if the name is unknown. */
    } cases[] = {
        {RULESET_LATENCY, "delay", "delay_ns"},
        {RULESET_LATENCY, "delay_ns", "delay_ns"},
        {RULESET_RATE, "rate", "bytes_per_s"},
        {RULESET_RATE, "bytes_per_s", "bytes_per_s"},
        {RULESET_RATE, "queue", "queue_bytes"},
        {RULESET_LIMIT_DATA, "bytes", "bytes"},
        {RULESET_NOOP, "first", "first_connections"},
        {RULESET_NOOP, "after", "after_ns"},
        {RULESET_NOOP, "match", "match"},
        {RULESET_NOOP, "delay", NULL},
        {RULESET_LATENCY, "delay_", NULL},
        {RULESET_LATENCY, "", NULL},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const struct ruleset_parameter *row =
            ruleset_parameter_find(cases[i].type, cases[i].name, strlen(cases[i].name));
        if (cases[i].key)
            assert_string_equal(row->key, cases[i].key);
        else
            assert_null(row);
    }
}

static void type_specific_parameters_are_listed_first(void **state)
{
    (void)state;
    struct text text = {0};
    ruleset_parameter_list(RULESET_CORRUPT, &text);
    assert_string_equal(text_get(&text),
                        "probability, correlation, repair, toxicity, first, after, match, "
                        "open_now, connection, request, at_byte, once");
    text_clear(&text);
    ruleset_parameter_list(RULESET_NOOP, &text);
    assert_string_equal(
        text_get(&text),
        "toxicity, first, after, match, open_now, connection, request, at_byte, once");
    text_free(&text);
}

static void parsed_values_are_stored_in_the_fault(void **state)
{
    (void)state;
    struct ruleset_fault fault = {.type = RULESET_LATENCY};
    assert_int_equal(write_text(&fault, "delay", "80ms"), 0);
    assert_int_equal(write_text(&fault, "distribution", "table"), 0);
    assert_int_equal(write_text(&fault, "table", "lte"), 0);
    assert_int_equal(write_text(&fault, "reorder", "true"), 0);
    assert_int_equal(write_text(&fault, "toxicity", "25%"), 0);
    assert_int_equal(write_text(&fault, "first", "7"), 0);
    assert_int_equal(write_text(&fault, "match", "udp port 53"), 0);
    assert_int_equal(fault.latency.delay_ns, 80 * MS);
    assert_int_equal(fault.latency.distribution, RULESET_TABLE);
    assert_string_equal(fault.latency.table, "lte");
    assert_true(fault.latency.reorder);
    assert_int_equal(fault.spared_ppb, 750000000);
    assert_int_equal(fault.first_connections, 7);
    assert_string_equal(fault.match, "udp port 53");
    fault = (struct ruleset_fault){.type = RULESET_RATE, .rate.bytes_per_s = 5};
    assert_int_equal(write_text(&fault, "rate", "0"), 0);
    assert_int_equal(fault.rate.bytes_per_s, 0);
}

static void an_invalid_value_leaves_the_fault_unchanged(void **state)
{
    (void)state;
    char longest[RULESET_MATCH_MAX + 1];
    static const struct {
        enum ruleset_fault_type type;
        const char *name, *text, *message;
    } cases[] = {
        {RULESET_LATENCY, "delay", "80", "not a duration"},
        {RULESET_LATENCY, "delay", "2h", "out of range: a delay must be at most one hour"},
        {RULESET_LATENCY, "reorder", "1", "true or false"},
        {RULESET_LATENCY, "distribution", "flat", "must be one of"},
        {RULESET_LOSS, "model", "odd", "must be one of"},
        {RULESET_LOSS, "probability", "101%", "not a probability"},
        {RULESET_LOSS, "every", "0", "out of range"},
        {RULESET_LOSS, "every", "x", "every"},
        {RULESET_REORDER, "delay", "0", "above 0"},
        {RULESET_SLICER, "average", "2GiB", "at most 1 GiB"},
        {RULESET_NOOP, "first", "1000000001", "10^9"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct ruleset_fault fault = {.type = cases[i].type}, before = fault;
        assert_int_equal(write_text(&fault, cases[i].name, cases[i].text), -EINVAL);
        if (!strstr(error.message, cases[i].message))
            fail_msg("%s %s: %s", cases[i].name, cases[i].text, error.message);
        assert_true(ruleset_same_fault(&fault, &before));
    }
    struct ruleset_fault fault = {.type = RULESET_TRACE};
    memset(longest, 'x', sizeof(longest) - 1);
    longest[sizeof(longest) - 1] = '\0';
    assert_int_equal(write_text(&fault, "match", longest), -EINVAL);
    longest[RULESET_MATCH_MAX - 1] = '\0';
    assert_int_equal(write_text(&fault, "match", longest), 0);
    longest[RULESET_NAME_MAX] = '\0';
    assert_int_equal(write_text(&fault, "table", longest), -EINVAL);
    assert_string_equal(fault.trace.table, "");
}

/* A bare 1 could mean 1 % or 100 %. Only toxicity accepts it, as in Toxiproxy. */
static void a_probability_of_1_without_a_unit_is_refused(void **state)
{
    (void)state;
    size_t shares = 0;
    for (int type = 0; type < RULESET_FAULT_TYPES; type++) {
        size_t count;
        struct ruleset_fault fault = {.type = (enum ruleset_fault_type)type};
        const struct ruleset_parameter *rows = ruleset_parameters(fault.type, &count);
        for (size_t i = 0; i < count; i++) {
            if (rows[i].kind != RULESET_PARAMETER_PROBABILITY)
                continue;
            shares++;
            assert_int_equal(write_text(&fault, rows[i].key, "1"), -EINVAL);
            assert_non_null(strstr(error.message, "1% or 100%"));
            assert_int_equal(write_text(&fault, rows[i].key, "0.3"), 0);
            assert_int_equal(ruleset_parameter_get(&rows[i], &fault), 300000000);
        }
        assert_int_equal(write_text(&fault, "toxicity", "1"), 0);
    }
    assert_int_equal(shares, 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parameter_names_omit_the_unit_suffix),
        cmocka_unit_test(type_specific_parameters_are_listed_first),
        cmocka_unit_test(parsed_values_are_stored_in_the_fault),
        cmocka_unit_test(an_invalid_value_leaves_the_fault_unchanged),
        cmocka_unit_test(a_probability_of_1_without_a_unit_is_refused),
    };
    return cmocka_run_group_tests_name("proxy/fault/ruleset/parameter_text", tests, NULL, NULL);
}
