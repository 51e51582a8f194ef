/* Tests that a symbolic link cannot redirect clock pages out of the run directory. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/daemon/clocks.h"

static void add_node(struct ruleset *ruleset, const char *name)
{
    struct ruleset_node node = {0};
    snprintf(node.name, sizeof(node.name), "%s", name);
    ruleset_add_node(ruleset, &node);
}

static void pages_stay_in_the_directory_that_was_opened(void **state)
{
    (void)state;
    char top[] = "/tmp/sever-clocks-XXXXXX";
    struct ruleset ruleset = {0};
    struct error error = {0};
    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    assert_int_equal(mkdir("run", 0755), 0);
    assert_int_equal(mkdir("elsewhere", 0755), 0);
    struct clocks *clocks = clocks_create("run", false);
    add_node(&ruleset, "n1");
    assert_int_equal(clocks_prepare(clocks, &ruleset, &error), 0);
    assert_int_equal(rename("run", "moved"), 0);
    assert_int_equal(symlink("elsewhere", "run"), 0);
    add_node(&ruleset, "n2");
    assert_int_equal(clocks_prepare(clocks, &ruleset, &error), 0);
    assert_int_equal(access("moved/n2.clock", F_OK), 0);
    clocks_destroy(clocks);
    assert_int_equal(unlink("run"), 0);
    assert_int_equal(rmdir("elsewhere"), 0); /* This fails if a page was created there. */
    assert_int_equal(rmdir("moved"), 0);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(rmdir(top), 0);
    ruleset_free(&ruleset);
}

static void a_symlink_as_the_run_directory_is_rejected(void **state)
{
    (void)state;
    char top[] = "/tmp/sever-clocks-XXXXXX";
    struct ruleset ruleset = {0};
    struct error error = {0};
    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    assert_int_equal(symlink("/tmp", "run"), 0);
    struct clocks *clocks = clocks_create("run", false);
    add_node(&ruleset, "n1");
    assert_compare(clocks_prepare(clocks, &ruleset, &error), <, 0);
    assert_string_equal(error.place, "run");
    clocks_destroy(clocks);
    assert_int_equal(unlink("run"), 0);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(rmdir(top), 0);
    ruleset_free(&ruleset);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_stay_in_the_directory_that_was_opened),
        cmocka_unit_test(a_symlink_as_the_run_directory_is_rejected),
    };
    return cmocka_run_group_tests_name("proxy/daemon clocks", tests, NULL, NULL);
}
