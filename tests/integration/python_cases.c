#include "tests/integration/python_cases.h"

enum { CASES_MAX = 128 };

static char script_path[512];
static struct python_case cases[CASES_MAX];
static size_t case_count;

static void add_case(const char *name, const char *suffix, bool unprivileged)
{
    assert_compare(case_count, <, CASES_MAX);
    struct python_case *test = &cases[case_count++];
    test->script = script_path;
    test->user = unprivileged ? &as_nobody : NULL;
    snprintf(test->function, sizeof(test->function), "test_%s", name);
    snprintf(test->name, sizeof(test->name), "%s%s", name, suffix);
}

/* The script is read as text, because importing it would run its setup. */
static void find_cases(FILE *file)
{
    char line[256], name[120];
    bool also = false, only = false;
    while (fgets(line, sizeof(line), file)) {
        if (sscanf(line, "def test_%119[^(]", name) == 1) {
            add_case(name, "", only && geteuid() == 0);
            if (also)
                add_case(name, "_as_nobody", true);
        }
        also = line[0] == '@' && (also || strstr(line, "@also_as_nobody"));
        only = line[0] == '@' && (only || strstr(line, "@only_as_nobody"));
    }
}

int python_cases_run(const char *script, CMUnitTestFunction run_case)
{
    struct CMUnitTest tests[CASES_MAX];
    const char *source = getenv("SEVER_SOURCE_DIR");
    snprintf(script_path, sizeof(script_path), "%s/tests/integration/%s", source ? source : ".",
             script);
    FILE *file = fopen(script_path, "re");
    if (file) {
        find_cases(file);
        fclose(file);
    }
    if (case_count == 0) {
        print_error("%s is missing, or has no function named test_*\n", script_path);
        return 1;
    }
    for (size_t i = 0; i < case_count; i++)
        tests[i] = (struct CMUnitTest){cases[i].name, run_case, NULL, NULL, &cases[i]};
    return _cmocka_run_group_tests(script, tests, case_count, sever_set_up, sever_tear_down);
}
