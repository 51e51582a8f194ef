/* Uses Sever as scripts and other test suites do: through --ready-fd, `sever wrap --json`, the
 * OpenAPI description and the fixtures in examples/fixtures. */
#include "tests/integration/sever.h"

/* The command runs in the source tree, and $1 is an empty directory. Only Debian's own Python sees
 * the packages python3-jsonschema and python3-pytest. */
static void expect_success(const char *name, const char *command)
{
    char directory[256], script[512];
    struct child child;
    struct text output = {0};
    child_needs("python3");
    assert_int_equal(mkdir(path_of(directory, sizeof(directory), name, ""), 0700), 0);
    snprintf(script, sizeof(script), "cd \"$SEVER_SOURCE_DIR\" && exec %s", command);
    const char *const words[] = {"sh", "-c", script, "sh", directory, NULL};
    start_program(&child, words);
    expect_code(child_finish(&child, &output), 0, &output);
    text_free(&output);
}

#define SCRIPTING "/usr/bin/python3 tests/integration/scripting.py "

/* This needs a network namespace, because it uses severd's default address. */
static void severctl_finds_the_only_wrap(void **state)
{
    become_as_asked(state);
    if (geteuid() != 0)
        skip();
    expect_success("find", "unshare --net " SCRIPTING "find_wrap $1");
}

static void a_route_without_nodes_is_cut_and_keeps_its_connections(void **state)
{
    (void)state;
    expect_success("cut", SCRIPTING "cut_route $1");
}

static void q_ends_watch_and_restores_the_terminal(void **state)
{
    (void)state;
    expect_success("watch", SCRIPTING "quit_watch $1");
}

static void every_response_matches_the_openapi_description(void **state)
{
    become_as_asked(state);
    expect_success("openapi", "/usr/bin/python3 tests/integration/openapi.py");
}

static void the_pytest_example_passes(void **state)
{
    (void)state;
    expect_success("pytest", "/usr/bin/python3 -B -m pytest -p no:cacheprovider examples/fixtures");
}

static void the_node_example_passes(void **state)
{
    (void)state;
    child_needs("node");
    expect_success("node", "node examples/fixtures/example.test.mjs");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(severctl_finds_the_only_wrap),
        cmocka_unit_test(a_route_without_nodes_is_cut_and_keeps_its_connections),
        cmocka_unit_test(q_ends_watch_and_restores_the_terminal),
        cmocka_unit_test(every_response_matches_the_openapi_description),
        cmocka_unit_test(the_pytest_example_passes),
        cmocka_unit_test(the_node_example_passes),
    };
    return cmocka_run_group_tests_name("scripting", tests, sever_set_up, sever_tear_down);
}
