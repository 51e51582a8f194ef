/* Tests log triggers and startup faults on real nodes. The cases are in trigger_cases.py. */
#include "tests/integration/python_cases.h"

static void run_case(void **state)
{
    struct python_case *test = *state;
    char directory[256];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    become_as_asked(&test->user);
    path_of(directory, sizeof(directory), test->name, "");
    const char *const words[] = {"python3", test->script, test->function, directory, NULL};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), 0, &output);
    text_free(&output);
}

int main(void)
{
    return python_cases_run("trigger_cases.py", run_case);
}
