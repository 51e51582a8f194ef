/* Runs the functions of a Python script as one cmocka group. Each top-level function test_NAME
 * becomes the test NAME. The decorator @also_as_nobody adds the test NAME_as_nobody, and
 * @only_as_nobody makes NAME itself run as an ordinary user. */
#ifndef SEVER_TESTS_INTEGRATION_PYTHON_CASES_H
#define SEVER_TESTS_INTEGRATION_PYTHON_CASES_H

#include "tests/integration/sever.h"

struct python_case {
    const char *script; /* This is the full path. */
    char function[128];
    char name[160];
    void *user; /* This is the state for become_as_asked. */
};

/* Calls run_case for each case of a script in tests/integration, with its struct python_case in
 * *state. Returns the exit code for main. A script without cases is a failure. */
int python_cases_run(const char *script, CMUnitTestFunction run_case);

#endif
