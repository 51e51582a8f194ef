#include "tests/lib/test.h"

#include "proxy/packet/identify.h"

#define KIND(text) identify_kind((const unsigned char *)(text), sizeof(text) - 1)
#define IS_REPORT(text) identify_is_error_report((const unsigned char *)(text), sizeof(text) - 1)

static void requests_that_differ_in_numbers_or_their_host_are_of_one_kind(void **state)
{
    (void)state;
    assert_int_equal(KIND("GET / HTTP/1.1\r\nHost: a"), KIND("GET / HTTP/1.1\r\nHost: b"));
    assert_int_equal(KIND("job 9\n"), KIND("job 10\n"));
    assert_int_equal(KIND("\27\3\3\0\4abcd"), KIND("\27\3\3\0\2xy"));
    assert_int_not_equal(KIND(""), 0);
}

static void the_upper_half_of_a_kind_stands_for_the_verb(void **state)
{
    (void)state;
    assert_int_not_equal(KIND("POST /send"), KIND("POST /errors"));
    assert_int_equal(KIND("POST /send") >> 16, KIND("POST /errors") >> 16);
    assert_int_not_equal(KIND("POST /send") >> 16, KIND("GET /send") >> 16);
    assert_int_not_equal(KIND("*2\r\n$3\r\nGET") >> 16, KIND("\11\0\0\0\3select 1") >> 16);
}

static void a_request_that_only_quotes_an_error_is_no_report(void **state)
{
    (void)state;
    assert_true(IS_REPORT("POST /api/errors HTTP/1.1"));
    assert_true(IS_REPORT("*3\r\n$5\r\nLPUSH\r\n$11\r\ndead-letter\r\n"));
    assert_false(IS_REPORT("{\"to\": \"x\", \"why\": \"error: [Errno 111] Connection refused\"}"));
    assert_true(IS_REPORT("\0\1{\"level\":\"ERROR\"}"));
    assert_true(IS_REPORT("worker.errors:1|c"));
    assert_false(IS_REPORT("INSERT INTO jobs (body, last_error) VALUES ($1, NULL)"));
    assert_false(IS_REPORT("POST /v2 HTTP/1.1\r\nConnection: close\r\n\r\n{\"error\": null}"));
    assert_false(IS_REPORT("SELECT j.error_count, j.failed_at FROM login_failures j"));
    assert_false(IS_REPORT("last_error: null"));
    assert_false(IS_REPORT(""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_that_differ_in_numbers_or_their_host_are_of_one_kind),
        cmocka_unit_test(the_upper_half_of_a_kind_stands_for_the_verb),
        cmocka_unit_test(a_request_that_only_quotes_an_error_is_no_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
