/* Tests which of the installed PostgreSQL versions is put into PATH. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos/process/postgres_path.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

#define OTHERS "/no/such/directory"

static char prefix[] = "/tmp/sever-postgres-XXXXXX";

static void install(const char *program)
{
    char path[256];
    snprintf(path, sizeof(path), "%s/%s", prefix, program);
    setenv("PATH", "/usr/bin:/bin", 1);
    const char *const argv[] = {"install", "-D", "/dev/null", path, NULL};
    assert_int_equal(child_run(argv, NULL, NULL, NULL), 0);
    setenv("PATH", OTHERS, 1);
}

static void expect_first(const char *directory)
{
    char expected[256];
    snprintf(expected, sizeof(expected), "%s/%s:" OTHERS, prefix, directory);
    postgres_path_add(prefix);
    assert_string_equal(getenv("PATH"), expected);
}

static void the_newest_server_is_chosen_unless_path_has_one(void **state)
{
    (void)state;
    install("lib/postgresql/18/bin/psql"); /* This version has only a client. */
    postgres_path_add(prefix);
    assert_string_equal(getenv("PATH"), OTHERS);

    install("lib/postgresql/9.6/bin/postgres");
    install("lib/postgresql/17/bin/postgres");
    install("lib/postgresql/15/bin/postgres");
    expect_first("lib/postgresql/17/bin");
    expect_first("lib/postgresql/17/bin"); /* A second call finds it in PATH. */

    install("pgsql-18/bin/postgres");
    expect_first("pgsql-18/bin");
}

static void a_link_in_path_leads_to_the_other_programs(void **state)
{
    (void)state;
    char link[256], expected[512];
    install("custom/bin/postgres");
    snprintf(link, sizeof(link), "%s/postgres", prefix);
    assert_int_equal(symlink("custom/bin/postgres", link), 0);
    setenv("PATH", prefix, 1);
    postgres_path_add(prefix);
    snprintf(expected, sizeof(expected), "%s/custom/bin:%s", prefix, prefix);
    assert_string_equal(getenv("PATH"), expected);
}

static int set_up(void **state)
{
    (void)state;
    return files_begin(prefix) ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    return files_end(prefix);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_server_is_chosen_unless_path_has_one),
        cmocka_unit_test(a_link_in_path_leads_to_the_other_programs),
    };
    return cmocka_run_group_tests_name("postgres_path", tests, set_up, tear_down);
}
