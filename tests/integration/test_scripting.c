/* Uses Sever as scripts and other test suites do: through --ready-fd, `sever wrap --json`, the
 * OpenAPI description and the fixtures in examples/fixtures. The cases are in scripting.py. */
#include "tests/integration/python_cases.h"

enum { SKIPPED = 77 };

/* Only Debian's own Python sees the packages python3-jsonschema and python3-pytest. */
static void run_case(void **state)
{
    const struct python_case *test = *state;
    char directory[256];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    path_of(directory, sizeof(directory), "case-XXXXXX", "");
    assert_non_null(mkdtemp(directory));
    const char *const words[] = {"/usr/bin/python3", test->script, test->function, directory, NULL};
    start_program(&child, words);
    int code = child_finish(&child, &output);
    if (code != SKIPPED)
        expect_code(code, 0, &output);
    text_free(&output);
    if (code == SKIPPED)
        skip();
}

int main(void)
{
    return python_cases_run("scripting.py", run_case);
}
