#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proxy/base/file_tree.h"
#include "tests/lib/files.h"
#include "tests/lib/kernel.h"

static char work[] = "/tmp/sever-tree-XXXXXX";

static int touch(const char *path)
{
    return mknod(path, S_IFREG | 0644, 0);
}

static int set_up(void **state)
{
    (void)state;
    return !files_begin(work) || chdir(work) || mkdir("run", 0755) || mkdir("user", 0755) ||
           mkdir("user/sub", 0755) || touch("user/sub/file");
}

static int tear_down(void **state)
{
    (void)state;
    return chdir("/") || files_end(work);
}

static void symbolic_links_are_removed_but_not_followed(void **state)
{
    (void)state;
    assert_false(symlink("../user", "run/link") || mkdir("run/own", 0755) || touch("run/own/file"));
    assert_int_equal(file_tree_empty(AT_FDCWD, "run/link"), -ENOTDIR);
    assert_int_equal(file_tree_open(AT_FDCWD, "run/link/sub", 0), -ENOTDIR);
    assert_int_equal(file_tree_empty(AT_FDCWD, "run"), 0);
    assert_int_equal(access("run/link", F_OK) & access("run/own", F_OK), -1);
    assert_int_equal(access("user/sub/file", F_OK), 0);
}

static void bind_mounts_of_the_same_file_system_are_kept(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip_because("this needs root");
    assert_false(mkdir("run/mount", 0755) || touch("run/file") || touch("run/other"));
    assert_false(mount("user", "run/mount", NULL, MS_BIND, NULL) ||
                 mount("user/sub/file", "run/file", NULL, MS_BIND, NULL));
    assert_int_equal(file_tree_open(AT_FDCWD, "run/file", 0), -EXDEV);
    assert_int_equal(file_tree_empty(AT_FDCWD, "run/mount"), -EXDEV);
    assert_int_equal(file_tree_empty(AT_FDCWD, "run/mount/sub"), -EXDEV);
    assert_compare(file_tree_empty(AT_FDCWD, "run"), <, 0);
    assert_false(umount("run/mount") || umount("run/file"));
    assert_int_equal(access("run/other", F_OK), -1);
    assert_int_equal(access("user/sub/file", F_OK), 0);
}

static void paths_are_opened_without_openat2(void **state)
{
    assert_int_equal(kernel_refuse_call(SYS_openat2, EPERM), 0);
    symbolic_links_are_removed_but_not_followed(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(symbolic_links_are_removed_but_not_followed),
        cmocka_unit_test(bind_mounts_of_the_same_file_system_are_kept),
        cmocka_unit_test(paths_are_opened_without_openat2),
    };
    return cmocka_run_group_tests_name("file tree", tests, set_up, tear_down);
}
