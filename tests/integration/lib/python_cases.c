/* Runs the functions of a Python script as one cmocka group. The program test_NAME runs the script
 * test_NAME.py in the corresponding source directory.
 *
 * Each top-level function test_CASE becomes a test. The script receives the function's name and an
 * empty directory as its arguments, and may exit with 77 to skip the test. The decorator
 * @also_as_nobody adds the test CASE_as_nobody, and @only_as_nobody makes CASE itself run as an
 * ordinary user.
 *
 * A line "# requires: WORD..." lists what all cases need. They are skipped on a machine that lacks
 * `namespaces` or `fuse`. Any other word is a program that must be installed. */
#include <fcntl.h>

#include "tests/integration/lib/sever.h"

enum { CASES_MAX = 128, SKIPPED = 77, NOBODY = 65534 };

struct python_case {
    char function[128];
    char name[160];
    void *user; /* This is the state for become_as_asked. */
};

static char script_path[512];
static char requirements[256];
static struct python_case cases[CASES_MAX];
static size_t case_count;

static void add_case(const char *name, const char *suffix, bool unprivileged)
{
    assert_compare(case_count, <, CASES_MAX);
    struct python_case *test = &cases[case_count++];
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
        if (sscanf(line, "# requires: %255[^\n]", requirements) == 1)
            continue;
        if (sscanf(line, "def test_%119[^(]", name) == 1) {
            add_case(name, "", only && geteuid() == 0);
            if (also)
                add_case(name, "_as_nobody", true);
        }
        also = line[0] == '@' && (also || strstr(line, "@also_as_nobody"));
        only = line[0] == '@' && (only || strstr(line, "@only_as_nobody"));
    }
}

static void require_fuse(void)
{
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0 || close(device) < 0 || geteuid() != 0) {
        print_message("skipped, because this needs root and /dev/fuse\n");
        skip();
    }
}

static void check_requirements(struct python_case *test)
{
    char word[64];
    int length;
    bool needs_namespaces = test->user != NULL;
    for (const char *at = requirements; sscanf(at, "%63s%n", word, &length) == 1; at += length) {
        if (strcmp(word, "namespaces") == 0)
            needs_namespaces = true;
        else if (strcmp(word, "fuse") == 0)
            require_fuse();
        else
            child_needs(word);
    }
    as_nobody = false;
    if (needs_namespaces)
        become_as_asked(&test->user);
}

static void run_case(void **state)
{
    struct python_case *test = *state;
    char directory[256];
    struct child child;
    struct text output = {0};
    check_requirements(test);
    /* The name is short, because the directory may hold Unix sockets. */
    snprintf(directory, sizeof(directory), "%s/case-%td", test_directory, test - cases + 1);
    assert_int_equal(mkdir(directory, 0755), 0);
    if (as_nobody)
        assert_int_equal(chown(directory, NOBODY, NOBODY), 0);
    /* Only Debian's own Python sees the packages python3-jsonschema and python3-pytest. */
    start_program(&child, (const char *const[]){"/usr/bin/python3", "-B", script_path,
                                                test->function, directory, NULL});
    int code = child_finish(&child, &output);
    if (code != SKIPPED)
        expect_code(code, 0, &output);
    text_free(&output);
    if (code == SKIPPED)
        skip();
}

int main(void)
{
    struct CMUnitTest tests[CASES_MAX];
    char self[PATH_MAX], source[PATH_MAX];
    const char *given = getenv("SEVER_SOURCE_DIR");
    assert_non_null(realpath("/proc/self/exe", self));
    assert_non_null(realpath(given ? given : ".", source));
    const char *script = strstr(self, "/tests/integration/");
    assert_non_null(script);
    snprintf(script_path, sizeof(script_path), "%s%s.py", source, script);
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
