/* These tests run `sever run` against the mock API server, a fake kubectl and a simulated host.
 * The cases are in run_kubernetes_cases.py. */
#include "tests/integration/python_cases.h"

static void run_case(void **state)
{
    const struct python_case *test = *state;
    struct child child;
    start_program(&child, (const char *const[]){"/usr/bin/python3", "-B", test->script,
                                                test->function, NULL});
    expect_finish(&child, 0, "");
}

int main(void)
{
    return python_cases_run("run_kubernetes_cases.py", run_case);
}
