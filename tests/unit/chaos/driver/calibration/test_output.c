#include "tests/lib/test.h"

#include "chaos/driver/calibration/output.h"

enum { TAG = 123456789 };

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
        cmocka_unit_test(the_trace_and_the_progress_meter_of_curl_are_removed),
        cmocka_unit_test(the_headers_of_all_redirects_are_skipped),
    };
    return cmocka_run_group_tests_name("output", tests, NULL, NULL);
}
