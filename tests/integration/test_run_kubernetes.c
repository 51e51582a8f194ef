/* These tests run `sever run` against the mock API server, a fake kubectl and a simulated host.
 * Their steps are the functions of the same names in run_kubernetes_cases.py. */
#include "tests/integration/sever.h"

#define CASE(name)                                                                                 \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        run_case(#name);                                                                           \
    }

static void run_case(const char *name)
{
    char script[512];
    struct child child;
    snprintf(script, sizeof(script), "%s/tests/integration/run_kubernetes_cases.py",
             getenv("SEVER_SOURCE_DIR"));
    start_program(&child, (const char *const[]){"/usr/bin/python3", "-B", script, name, NULL});
    expect_finish(&child, 0, "");
}

CASE(a_run_passes_and_follows_a_replaced_pod)
CASE(clients_can_use_services)
CASE(doubtful_reports_never_allow_a_pass)
CASE(the_job_is_deleted_however_the_run_ends)
CASE(what_cannot_work_creates_nothing)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_passes_and_follows_a_replaced_pod),
        cmocka_unit_test(clients_can_use_services),
        cmocka_unit_test(doubtful_reports_never_allow_a_pass),
        cmocka_unit_test(the_job_is_deleted_however_the_run_ends),
        cmocka_unit_test(what_cannot_work_creates_nothing),
    };
    return cmocka_run_group_tests_name("run_kubernetes", tests, sever_set_up, sever_tear_down);
}
