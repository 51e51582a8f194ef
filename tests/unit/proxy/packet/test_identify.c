#include "tests/lib/test.h"

#include "proxy/packet/identify.h"

#define KIND(text) identify_kind((const unsigned char *)(text), sizeof(text) - 1)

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_that_differ_in_numbers_or_their_host_are_of_one_kind),
        cmocka_unit_test(the_upper_half_of_a_kind_stands_for_the_verb),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
