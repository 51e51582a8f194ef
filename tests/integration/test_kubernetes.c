/* Runs `severctl --kube` against a mock API server. The cases are in kubernetes.py. */
#include "tests/integration/sever.h"

static void run_case(void **state)
{
    char directory[256], script[512];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    child_needs("openssl");
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), *state, ""), 0700), 0);
    snprintf(script, sizeof(script), "%s/tests/integration/kubernetes.py",
             getenv("SEVER_SOURCE_DIR"));
    const char *const words[] = {"python3", "-B", script, *state, directory, NULL};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), 0, &output);
    text_free(&output);
}

int main(void)
{
#define CASE(name, function)                                                                       \
    {                                                                                              \
#name, run_case, NULL, NULL, (char[])                                                      \
        {                                                                                          \
#function                                                                              \
        }                                                                                          \
    }
    const struct CMUnitTest tests[] = {
        CASE(commands_change_the_resource_and_show_all_hosts, commands),
        CASE(targets_are_adopted_released_or_refused, targets),
        CASE(a_host_that_fails_or_is_silent_is_named, failing_hosts),
        CASE(concurrent_changes_are_all_kept, concurrency),
        CASE(watch_shows_changes_and_warnings, watching),
        CASE(kubectl_gets_its_options_and_does_not_outlive_severctl, kubectl),
        CASE(a_pod_uses_its_service_account_and_follows_its_token, service_account),
    };
    return cmocka_run_group_tests_name("kubernetes", tests, sever_set_up, sever_tear_down);
}
