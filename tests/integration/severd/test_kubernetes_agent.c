/* Runs `severd --kubernetes` on two simulated hosts. The steps are in kubernetes_agent.py. */
#include "tests/integration/lib/sever.h"

static void two_hosts_follow_a_ruleset(void **state)
{
    char script[512];
    struct child child;
    become_as_asked(state);
    child_needs("ip");
    snprintf(script, sizeof(script), "%s/tests/integration/severd/kubernetes_agent.py",
             getenv("SEVER_SOURCE_DIR"));
    start_program(&child, (const char *const[]){"unshare", geteuid() == 0 ? "-n" : "-Urn",
                                                "python3", "-B", script, NULL});
    expect_finish(&child, 0, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(two_hosts_follow_a_ruleset)};
    return cmocka_run_group_tests_name("kubernetes agent", tests, sever_set_up, sever_tear_down);
}
