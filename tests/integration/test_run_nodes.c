/* Tests nodes without clients, clients on their node, and steps that signal one process. The cases
 * are in run_nodes_cases.py. */
#include "tests/integration/python_cases.h"

static void run_case(void **state)
{
    const struct python_case *test = *state;
    void *user = test->user;
    struct child child;
    child_needs("python3");
    child_needs("redis-server");
    become_as_asked(&user);
    const char *const words[] = {"/usr/bin/python3", test->script, test->function, test_directory,
                                 NULL};
    start_program(&child, words);
    expect_finish(&child, 0, "");
}

int main(void)
{
    return python_cases_run("run_nodes_cases.py", run_case);
}
