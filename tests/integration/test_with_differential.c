/* Compares socket programs with and without `sever with`. */
#include "tests/integration/python_cases.h"

static void run_case(void **state)
{
    struct python_case *test = *state;
    struct child child;
    become_as_asked(&test->user);
    start_program(&child,
                  (const char *const[]){"/usr/bin/python3", test->script, test->function, NULL});
    expect_finish(&child, 0, "");
}

int main(void)
{
    return python_cases_run("with_differential_cases.py", run_case);
}
