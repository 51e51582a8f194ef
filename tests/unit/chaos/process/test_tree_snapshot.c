/* Tests snapshots together with copies. test_repetitions.py tests the private view as a whole. */
#include "tests/lib/test.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "chaos/process/tree_copy.h"
#include "chaos/process/tree_snapshot.h"
#include "tests/lib/child.h"
#include "tests/lib/files.h"

static char work[] = "/tmp/sever-snapshot-XXXXXX";
static char root[PATH_MAX + 16], results[PATH_MAX + 32];

static void shell(const char *script)
{
    struct child child;
    struct text output = {0};
    child_start(&child, (const char *[]){"/bin/sh", "-c", script, NULL}, NULL);
    assert_int_equal(child_finish(&child, &output), 0);
    text_free(&output);
}

/* Runs the script in the project, and returns whether a copy can then be put back. */
static bool restores(const char *script, size_t entries, size_t bytes)
{
    shell("rm -rf project view before outside; mkdir -p project/deep/er project/out outside; "
          "cd project; echo old >report; echo old >deep/er/data; ln -s report link; "
          "printf '#!/bin/sh' >tool; chmod 755 tool; cp -a . ../before");
    struct tree_snapshot snapshot =
        tree_snapshot_take(root, (struct tree_snapshot_limits){entries, bytes, results});
    assert_int_equal(tree_snapshot_mentions(&snapshot, "/bin/sh"), bytes > 0);
    assert_int_equal(chdir(root), 0);
    shell(script);
    assert_int_equal(chdir(work), 0);
    assert_int_equal(tree_copy(root, "view", results, true), 0);
    int fd = open("view", O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool is_exact = tree_snapshot_restore(&snapshot, fd) &&
                    !tree_snapshot_misses_change(&snapshot, root, results);
    close(fd);
    tree_snapshot_free(&snapshot);
    return is_exact;
}

static void every_kind_of_change_is_undone_in_the_copy_alone(void **state)
{
    (void)state;
    assert_true(restores("echo newer >report; mkdir -p lock/inner; touch lock/inner/pid out/log; "
                         "rm -r deep; ln -s \"$PWD/../outside\" deep; rm link; chmod 644 tool",
                         100, 1000));
    shell("diff -r --no-dereference before view && test -x view/tool && rmdir outside && "
          "grep -q newer project/report && test -e project/lock/inner/pid");
}

static void a_change_to_a_file_that_was_not_saved_is_reported(void **state)
{
    (void)state;
    assert_true(restores("touch new", 100, 0));
    shell("diff -r --no-dereference before view");
    assert_false(restores("echo more >>report", 100, 0));
}

static void a_change_beyond_the_limit_is_reported(void **state)
{
    (void)state;
    assert_false(restores("touch new deep/er/new", 6, 1000));
    shell("test ! -e view/new && test -e view/deep/er/new && test -e view/deep/er/data");
}

static int begin(void **state)
{
    char real[PATH_MAX];
    (void)state;
    if (!files_begin(work) || chdir(work) || !realpath(work, real))
        return -1;
    snprintf(root, sizeof(root), "%s/project", real);
    snprintf(results, sizeof(results), "%s/out", root);
    return 0;
}

static int end(void **state)
{
    (void)state;
    return chdir("/") || files_end(work);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_change_is_undone_in_the_copy_alone),
        cmocka_unit_test(a_change_to_a_file_that_was_not_saved_is_reported),
        cmocka_unit_test(a_change_beyond_the_limit_is_reported),
    };
    return cmocka_run_group_tests_name("snapshot", tests, begin, end);
}
