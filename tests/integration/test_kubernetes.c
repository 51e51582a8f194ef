/* Runs `severctl --kube` against a mock API server. The cases are in kubernetes.py. */
#include "tests/integration/python_cases.h"

static void run_case(void **state)
{
    const struct python_case *test = *state;
    char directory[256];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    child_needs("openssl");
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), test->name, ""), 0700), 0);
    const char *const words[] = {"python3", "-B", test->script, test->function, directory, NULL};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), 0, &output);
    text_free(&output);
}

int main(void)
{
    return python_cases_run("kubernetes.py", run_case);
}
