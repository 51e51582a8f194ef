#include "tests/lib/test.h"

#include <stdlib.h>

#include "proxy/base/ci.h"

static const char *const negative_values[] = {"", "0", "false", "False", "FALSE"};
enum { NEGATIVE_COUNT = sizeof(negative_values) / sizeof(negative_values[0]) };

static bool is_set_with(const char *value, const char *other_name, const char *other_value)
{
    clearenv();
    if (value)
        setenv("CI", value, 1);
    setenv(other_name, other_value, 1);
    return ci_is_set();
}

static void only_a_positive_value_counts_on_a_developers_machine(void **state)
{
    (void)state;
    assert_true(is_set_with("true", "HOME", "/"));
    assert_true(is_set_with("1", "HOME", "/"));
    assert_true(is_set_with("woodpecker", "HOME", "/"));
    for (size_t i = 0; i < NEGATIVE_COUNT; i++) {
        assert_false(is_set_with(negative_values[i], "JENKINS_URL", "http://localhost/"));
        assert_false(is_set_with(negative_values[i], "GITHUB_ACTIONS", negative_values[i]));
    }
}

static void any_value_counts_in_the_job_of_a_service(void **state)
{
    (void)state;
    for (size_t i = 0; i < NEGATIVE_COUNT; i++) {
        assert_true(is_set_with(negative_values[i], "GITHUB_ACTIONS", "true"));
        assert_true(is_set_with(negative_values[i], "TF_BUILD", "True"));
    }
}

static void a_job_can_remove_the_variable(void **state)
{
    (void)state;
    assert_false(is_set_with(NULL, "GITHUB_ACTIONS", "true"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_positive_value_counts_on_a_developers_machine),
        cmocka_unit_test(any_value_counts_in_the_job_of_a_service),
        cmocka_unit_test(a_job_can_remove_the_variable),
    };
    return cmocka_run_group_tests_name("base/ci", tests, NULL, NULL);
}
