#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "proxy/base/units.h"

static void durations_are_exact(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t ns;
        const char *formatted;
    } cases[] = {
        {"80ms", 80000000, "80ms"},
        {"1.5s", 1500000000, "1.5s"},
        {"250us", 250000, "250us"},
        {"250\xc2\xb5s", 250000, "250us"},
        {"250\xce\xbcs", 250000, "250us"},
        {"0.1s", 100000000, "100ms"},
        {"0", 0, "0s"},
        {"2m", UINT64_C(120000000000), "120s"},
        {"1h", UINT64_C(3600000000000), "3600s"},
        {"1.5d", UINT64_C(129600000000000), "129600s"},
        {"1.000000001s", 1000000001, "1.000000001s"},
        {"7ns", 7, "7ns"},
        {"100 ms", 100000000, "100ms"},
        {"100\xc2\xa0ms", 100000000, "100ms"},
        {"20 S", UINT64_C(20000000000), "20s"},
        {"2 minutes", UINT64_C(120000000000), "120s"},
        {"1m30s", UINT64_C(90000000000), "90s"},
        {"1h 30m", UINT64_C(5400000000000), "5400s"},
        {"1 min 0.5 sec", UINT64_C(60500000000), "60.5s"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ns = 1;
        struct error error = {0};
        char buffer[UNITS_TEXT_MAX];
        assert_int_equal(units_parse_duration(cases[i].text, &ns, &error), 0);
        assert_int_equal(ns, cases[i].ns);
        assert_string_equal(units_format_duration(ns, buffer), cases[i].formatted);
    }
}

static void invalid_durations_are_refused_with_advice(void **state)
{
    (void)state;
    static const char *const cases[] = {"",
                                        "80",
                                        "ms",
                                        "-1s",
                                        "1.2.3s",
                                        "8 0ms",
                                        "1m30",
                                        "1m 0",
                                        "30s1m",
                                        "1s 1s",
                                        "1m-30s",
                                        "106751d 24h",
                                        "1e3s",
                                        "80msx",
                                        "999999999999999999999s",
                                        "0.0000000001s",
                                        "300000000000s"};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t ns = 42;
        struct error error = {0};
        assert_int_equal(units_parse_duration(cases[i], &ns, &error), -EINVAL);
        assert_int_equal(ns, 42);
        assert_compare(strlen(error.message), >, 10);
    }
}

static void durations_with_jitter_are_parsed(void **state)
{
    (void)state;
    uint64_t ns, spread;
    assert_int_equal(units_parse_duration_spread("80ms±20ms", &ns, &spread, NULL), 0);
    assert_int_equal(ns, 80000000);
    assert_int_equal(spread, 20000000);
    assert_int_equal(units_parse_duration_spread("1s+-5us", &ns, &spread, NULL), 0);
    assert_int_equal(spread, 5000);
    assert_int_equal(units_parse_duration_spread("80 ms ± 20 ms", &ns, &spread, NULL), 0);
    assert_int_equal(ns, 80000000);
    assert_int_equal(spread, 20000000);
    assert_int_equal(units_parse_duration_spread("1s", &ns, &spread, NULL), 0);
    assert_int_equal(spread, 0);
    assert_compare(units_parse_duration_spread("1s±", &ns, &spread, NULL), <, 0);
    assert_compare(units_parse_duration_spread("±1s", &ns, &spread, NULL), <, 0);
}

static void signed_time_offsets_are_parsed(void **state)
{
    (void)state;
    int64_t ns;
    char buffer[UNITS_TEXT_MAX];
    assert_int_equal(units_parse_offset("+2ms", &ns, NULL), 0);
    assert_int_equal(ns, 2000000);
    assert_string_equal(units_format_offset(ns, buffer), "+2ms");
    assert_int_equal(units_parse_offset("-1.5s", &ns, NULL), 0);
    assert_int_equal(ns, -1500000000);
    assert_string_equal(units_format_offset(ns, buffer), "-1.5s");
    assert_compare(units_parse_offset("--1s", &ns, NULL), <, 0);
}

static void probabilities_are_parsed_and_formatted(void **state)
{
    (void)state;
    uint32_t ppb;
    char buffer[UNITS_TEXT_MAX];
    assert_int_equal(units_parse_probability("5%", &ppb, NULL), 0);
    assert_int_equal(ppb, 50000000);
    assert_string_equal(units_format_probability(ppb, buffer), "5%");
    assert_int_equal(units_parse_probability("0.1%", &ppb, NULL), 0);
    assert_int_equal(ppb, 1000000);
    assert_string_equal(units_format_probability(ppb, buffer), "0.1%");
    assert_int_equal(units_parse_probability("1", &ppb, NULL), 0);
    assert_int_equal(ppb, 1000000000);
    assert_int_equal(units_parse_probability("0.25", &ppb, NULL), 0);
    assert_int_equal(ppb, 250000000);
    assert_compare(units_parse_probability("101%", &ppb, NULL), <, 0);
    assert_compare(units_parse_probability("-5%", &ppb, NULL), <, 0);
    assert_compare(units_parse_probability("five", &ppb, NULL), <, 0);
}

/* In "loss n1 n2 1", some users mean 1 % and others mean 100 %. */
static void a_share_of_1_without_a_unit_is_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t ppb;
    } cases[] = {{"1%", 10000000},    {"100%", 1000000000},        {"0.3", 300000000},
                 {"10 %", 100000000}, {"100 percent", 1000000000}, {"0", 0}};
    static const char *const bad[] = {"1", "1.0", "01", "1.", "2", "-1", "", "1 ", "5% 5%"};
    uint32_t ppb = 7;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct error error = {0};
        assert_int_equal(units_parse_share(bad[i], &ppb, &error), -EINVAL);
        assert_non_null(strstr(error.message, "100%"));
        assert_int_equal(ppb, 7);
    }
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(units_parse_share(cases[i].text, &ppb, NULL), 0);
        assert_int_equal(ppb, cases[i].ppb);
    }
}

static void rates_and_sizes_are_parsed(void **state)
{
    (void)state;
    uint64_t value;
    char buffer[UNITS_TEXT_MAX];
    static const struct {
        const char *text;
        uint64_t bytes_per_s;
        const char *formatted;
    } cases[] = {
        {"10mbit", 1250000, "10mbit"},     {"10Mbit/s", 1250000, "10mbit"},
        {"1.5gbit", 187500000, "1.5gbit"}, {"64kbit", 8000, "64kbit"},
        {"125kB/s", 125000, "1mbit"},      {"1MiB/s", 1048576, "8.388608mbit"},
        {"800bit", 100, "800bit"},         {"10 MBIT", 1250000, "10mbit"},
        {"10 Mbps", 1250000, "10mbit"},    {"1 MB/s", 1000000, "8mbit"},
        {"1 Mb/s", 125000, "1mbit"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(units_parse_rate(cases[i].text, &value, NULL), 0);
        assert_int_equal(value, cases[i].bytes_per_s);
        assert_string_equal(units_format_rate(value, buffer), cases[i].formatted);
    }
    assert_compare(units_parse_rate("0mbit", &value, NULL), <, 0);
    assert_compare(units_parse_rate("10", &value, NULL), <, 0);
    assert_compare(units_parse_rate("10mb", &value, NULL), <, 0);
    /* This unit is ambiguous, because tc reads it as bytes and most people as bits. */
    assert_compare(units_parse_rate("10mbps", &value, NULL), <, 0);
    assert_int_equal(units_parse_size("64 KiB", &value, NULL), 0);
    assert_int_equal(value, 65536);
    assert_int_equal(units_parse_size("1500", &value, NULL), 0);
    assert_int_equal(value, 1500);
    assert_compare(units_parse_size("1500b", &value, NULL), <, 0);
}

static void drifts_and_integers_are_parsed(void **state)
{
    (void)state;
    int64_t value;
    char buffer[UNITS_TEXT_MAX];
    assert_int_equal(units_parse_drift("50ppm", &value, NULL), 0);
    assert_int_equal(value, 50000);
    assert_string_equal(units_format_drift(value, buffer), "50ppm");
    assert_int_equal(units_parse_drift("-100ppb", &value, NULL), 0);
    assert_int_equal(value, -100);
    assert_string_equal(units_format_drift(value, buffer), "-0.1ppm");
    assert_compare(units_parse_drift("50", &value, NULL), <, 0);
    assert_int_equal(units_parse_integer("-7", -10, 10, "number", &value, NULL), 0);
    assert_int_equal(value, -7);
    struct error error;
    assert_compare(units_parse_integer("11", -10, 10, "port", &value, &error), <, 0);
    assert_non_null(strstr(error.message, "port"));
    assert_compare(units_parse_integer("", 0, 10, "n", &value, NULL), <, 0);
    assert_compare(units_parse_integer("1x", 0, 10, "n", &value, NULL), <, 0);
    assert_compare(
        units_parse_integer("99999999999999999999999999", 0, INT64_MAX, "n", &value, NULL), <, 0);
}

static void a_number_followed_by_a_unit_word_is_recognized(void **state)
{
    (void)state;
    assert_true(units_belong_together("100", "ms"));
    assert_true(units_belong_together("delay=1.5", "s"));
    assert_true(units_belong_together("80ms±20", "ms"));
    assert_true(units_belong_together("10", "%"));
    assert_false(units_belong_together("n1", "s"));
    assert_false(units_belong_together("1s", "500ms"));
    assert_false(units_belong_together("100", "n2"));
    assert_false(units_belong_together("100", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(durations_are_exact),
        cmocka_unit_test(invalid_durations_are_refused_with_advice),
        cmocka_unit_test(durations_with_jitter_are_parsed),
        cmocka_unit_test(a_number_followed_by_a_unit_word_is_recognized),
        cmocka_unit_test(signed_time_offsets_are_parsed),
        cmocka_unit_test(probabilities_are_parsed_and_formatted),
        cmocka_unit_test(a_share_of_1_without_a_unit_is_refused),
        cmocka_unit_test(rates_and_sizes_are_parsed),
        cmocka_unit_test(drifts_and_integers_are_parsed),
    };
    return cmocka_run_group_tests_name("proxy/base/units", tests, NULL, NULL);
}
