/* These tests run `sever with`. Their steps are the functions of the same names in with_cases.py,
 * which also provides the services and the commands. */
#include "tests/integration/sever.h"

static void run_case(void **state, const char *name)
{
    char script[512];
    struct child child;
    become_as_asked(state);
    snprintf(script, sizeof(script), "%s/tests/integration/with_cases.py",
             getenv("SEVER_SOURCE_DIR"));
    start_program(&child, (const char *const[]){"/usr/bin/python3", script, name, NULL});
    expect_finish(&child, 0, "");
}

#define CASE(name)                                                                                 \
    static void name(void **state)                                                                 \
    {                                                                                              \
        run_case(state, #name);                                                                    \
    }

CASE(faults_act_on_packets)
CASE(the_command_changes_faults)
CASE(signals_reach_the_command_once)
CASE(nothing_is_left_behind)
CASE(the_clock_is_shifted)
CASE(a_clock_that_is_not_used_is_no_pass)
CASE(every_fault_of_severctl_is_an_option)
CASE(a_fault_ends_by_itself)
CASE(an_idle_timeout_catches_a_pooled_connection)
CASE(a_fault_without_effect_is_no_pass)
CASE(the_random_nemesis_proves_its_faults)
CASE(the_command_keeps_its_files_and_status)
CASE(a_node_of_wrap_uses_the_users_token)
CASE(other_machines_stay_reachable)

/* The case needs a user namespace of its own, in which it forbids further ones. */
static void routes_replace_a_forbidden_lab(void **state)
{
    *state = geteuid() == 0 ? &as_nobody : NULL;
    run_case(state, __func__);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        AS_BOTH(faults_act_on_packets),
        AS_BOTH(the_command_changes_faults),
        AS_BOTH(signals_reach_the_command_once),
        AS_BOTH(nothing_is_left_behind),
        AS_BOTH(the_clock_is_shifted),
        cmocka_unit_test(a_clock_that_is_not_used_is_no_pass),
        cmocka_unit_test(every_fault_of_severctl_is_an_option),
        cmocka_unit_test(a_fault_ends_by_itself),
        cmocka_unit_test(an_idle_timeout_catches_a_pooled_connection),
        cmocka_unit_test(a_fault_without_effect_is_no_pass),
        cmocka_unit_test(the_random_nemesis_proves_its_faults),
        cmocka_unit_test(the_command_keeps_its_files_and_status),
        cmocka_unit_test(a_node_of_wrap_uses_the_users_token),
        cmocka_unit_test(other_machines_stay_reachable),
        cmocka_unit_test(routes_replace_a_forbidden_lab),
    };
    return cmocka_run_group_tests_name("with", tests, sever_set_up, sever_tear_down);
}
