#include "tests/lib/test.h"

#include "chaos/process/new_errors.h"

static void only_the_first_and_the_last_new_kind_are_quoted(void **state)
{
    (void)state;
    static const char log[] = "1 ERROR no peer 7\n2 ERROR no peer 8\n3 fine\n4 ERROR bad log\n"
                              "5 ERROR closing\n6 ERROR aborting\n7 ERROR bad log\n";
    struct text lines = {0};
    new_errors_find(log, sizeof("1 ERROR no peer 7"), &lines);
    assert_string_equal(text_get(&lines), "4 ERROR bad log\n6 ERROR aborting\n");
    text_free(&lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_and_the_last_new_kind_are_quoted),
    };
    return cmocka_run_group_tests_name("process/new_errors", tests, NULL, NULL);
}
