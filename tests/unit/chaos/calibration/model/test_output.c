#include "tests/lib/test.h"

#include "chaos/calibration/model/output.h"

enum { TAG = 123456789 };
#define VALUE "12345678900042"

static void the_highest_version_of_the_tag_is_found(void **state)
{
    (void)state;
    assert_int_equal(
        output_find_value("12345678900002 12345678900007,98765432100009 12345678900001", TAG),
        12345678900007);
    assert_int_equal(output_find_value("1234567890000", TAG), 0);
    assert_int_equal(output_find_value("000000", 0), 0);
}

static void base64_is_found_at_any_alignment(void **state)
{
    (void)state;
    static const char *const texts[] = {"MTIzNDU2Nzg5MDAwNDI=", "x/zEyMzQ1Njc4OTAwMDQy",
                                        "{\"v\":\"AP4xMjM0NTY3ODkwMDA0Mg==\"}",
                                        "MTIzNDU\n2Nzg5MDAwNDI="};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        assert_int_equal(output_find_value(texts[i], TAG), 12345678900042);
}

static void a_whole_number_may_have_any_separator(void **state)
{
    (void)state;
    static const char *const texts[] = {
        VALUE,
        "$14\r\n" VALUE "\r\n",
        "{\"v\":[7," VALUE ",8]}",
        "14:" VALUE ",",
        "k7-" VALUE,
        "v" VALUE "x",
        VALUE ".000",
        "It is " VALUE ".",
        "{\"v\":\"MTIzNDU2Nzg5MDAwNDI=\"}",
        "MTIzNDU\n2Nzg5MDAwNDI=",
        "azEy\nMTIzNDU2Nzg5MDAwNDI\n1", /* The first line is the key k12. */
        VALUE " 123456789000555",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (output_match_value(texts[i], TAG, OUTPUT_WHOLE_NUMBER).value != 12345678900042)
            fail_msg("%s", texts[i]);
}

static void a_value_inside_a_longer_number_is_no_whole_number(void **state)
{
    (void)state;
    static const char *const texts[] = {
        VALUE "8", "1" VALUE, VALUE VALUE, VALUE ".05", "0." VALUE, "MTIzNDU2Nzg5MDAwNDI4",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        assert_int_equal(output_match_value(texts[i], TAG, OUTPUT_WHOLE_NUMBER).value, 0);
        assert_int_equal(output_find_value(texts[i], TAG), 12345678900042);
    }
}

static bool adjoins(const char *one, const char *other)
{
    struct output_layout layout = {0};
    output_learn_layout(&layout, output_match_value(one, TAG, OUTPUT_ANYWHERE).neighbours);
    output_learn_layout(&layout, output_match_value(other, TAG, OUTPUT_ANYWHERE).neighbours);
    return layout.adjoins;
}

static void values_adjoin_digits_and_bytes_that_vary(void **state)
{
    (void)state;
    assert_false(adjoins("[" VALUE ",1]", "[1," VALUE "]"));
    assert_false(adjoins("v" VALUE ".0", "v" VALUE ".0"));
    assert_false(adjoins("\"MTIzNDU2Nzg5MDAwNDI=\"", "a: MTIzNDU2Nzg5MDAwNDI=\n"));
    assert_true(adjoins("12345678900001", "12345678900001" VALUE));
    assert_true(adjoins("14" VALUE, "14" VALUE));
    assert_true(adjoins(VALUE "\xfe", VALUE "k"));
}

static void count_value(void *count, int64_t value)
{
    *(int *)count += value == 12345678900042;
}

static void a_batch_of_messages_needs_no_separators(void **state)
{
    (void)state;
    int count = 0;
    output_each_value(VALUE "8 1" VALUE, OUTPUT_WHOLE_NUMBER, count_value, &count);
    assert_int_equal(count, 0);
    output_each_value(VALUE VALUE, OUTPUT_WHOLE_NUMBER, count_value, &count);
    assert_int_equal(count, 2);
    output_each_value("1" VALUE, OUTPUT_ANYWHERE, count_value, &count);
    assert_int_equal(count, 3);
}

static void the_trace_and_the_progress_meter_of_curl_are_removed(void **state)
{
    (void)state;
    char text[] = "* Trying\n> GET /\r\n< \r\n{ [2 bytes data]\nwarning\n  % Total  %\n  Dload  "
                  "Up\n\r 0\r100\n";
    output_remove_trace(text);
    assert_string_equal(text, "warning\n");
}

static void the_headers_of_all_redirects_are_skipped(void **state)
{
    (void)state;
    int status = 0;
    assert_string_equal(
        output_skip_headers("HTTP/1.1 307 Moved\r\nDate: Fri\r\n\r\nHTTP/2 201\r\n\r\nok", &status),
        "ok");
    assert_int_equal(status, 201);
}

static void a_warning_of_the_jvm_is_no_part_of_the_response(void **state)
{
    (void)state;
    char text[] = "a\n[0.019s][warning][perf,memops] Cannot use file /tmp/hsperfdata_u/92\nOK\n";
    output_remove_jvm_warnings(text);
    assert_string_equal(text, "a\nOK\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_warning_of_the_jvm_is_no_part_of_the_response),
        cmocka_unit_test(the_highest_version_of_the_tag_is_found),
        cmocka_unit_test(base64_is_found_at_any_alignment),
        cmocka_unit_test(a_whole_number_may_have_any_separator),
        cmocka_unit_test(a_value_inside_a_longer_number_is_no_whole_number),
        cmocka_unit_test(values_adjoin_digits_and_bytes_that_vary),
        cmocka_unit_test(a_batch_of_messages_needs_no_separators),
        cmocka_unit_test(the_trace_and_the_progress_meter_of_curl_are_removed),
        cmocka_unit_test(the_headers_of_all_redirects_are_skipped),
    };
    return cmocka_run_group_tests_name("output", tests, NULL, NULL);
}
