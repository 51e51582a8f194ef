/* Tests the checks of ownership and permissions. Only root can create files for other users, so
 * those tests are skipped for an ordinary user. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proxy/base/safe_path.h"

enum { OTHER = 65534, OWN_GROUP = 4711 };

static char top[] = "/tmp/sever-guard-XXXXXX", path[128];

static int set_up(void **state)
{
    (void)state;
    snprintf(top, sizeof(top), "/tmp/sever-guard-XXXXXX");
    return mkdtemp(top) && chdir(top) == 0 && mkdir("folder", 0755) == 0 ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    unlink("folder/file");
    unlink("link");
    return rmdir("folder") || chdir("/") || rmdir(top) ? -1 : 0;
}

static int open_directory(const char *name, struct error *error)
{
    *error = (struct error){0};
    int fd = safe_path_open_directory(AT_FDCWD, name, error);
    if (fd >= 0)
        close(fd);
    return fd < 0 ? fd : 0;
}

static int open_file(const char *name)
{
    struct error error = {0};
    snprintf(path, sizeof(path), "%s/%s", top, name);
    int fd = safe_path_open_file(path, &error);
    if (fd >= 0)
        close(fd);
    else
        assert_string_equal(error.place, path);
    return fd < 0 ? fd : 0;
}

static void make_file(void)
{
    int fd = open("folder/file", O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    assert_compare(fd, >=, 0);
    close(fd);
}

static void a_world_writable_directory_is_refused(void **state)
{
    struct error error;
    (void)state;
    assert_int_equal(open_directory("folder", &error), 0);
    assert_int_equal(chmod("folder", 0757), 0);
    assert_int_equal(open_directory("folder", &error), -EPERM);
    assert_non_null(strstr(error.message, "chmod go-w"));
    assert_string_equal(error.place, "folder");
    assert_int_equal(open_directory("/tmp", &error), -EPERM);
    assert_int_equal(open_directory("none", &error), -ENOENT);
}

static void a_symlink_to_a_directory_is_refused(void **state)
{
    struct error error;
    (void)state;
    assert_int_equal(symlink("folder", "link"), 0);
    assert_int_equal(open_directory("link", &error), -ENOTDIR);
    assert_non_null(strstr(error.message, "link"));
}

static int make_directory(const char *name, bool *made, struct error *error)
{
    *error = (struct error){0};
    int fd = safe_path_make_directory(name, made, error);
    if (fd >= 0)
        close(fd);
    return fd < 0 ? fd : 0;
}

static void a_directory_is_created_through_the_users_own_symlinks(void **state)
{
    bool made;
    struct error error;
    (void)state;
    assert_int_equal(symlink("folder", "link"), 0);
    assert_int_equal(make_directory("link", &made, &error), 0);
    assert_false(made);
    assert_int_equal(make_directory("./link//new/", &made, &error), 0);
    assert_true(made);
    assert_int_equal(rmdir("folder/new"), 0);
    snprintf(path, sizeof(path), "%s/link/../folder/new", top);
    assert_int_equal(make_directory(path, &made, &error), 0);
    assert_true(made);
    assert_int_equal(rmdir("folder/new"), 0);
    assert_int_equal(make_directory("none/new", &made, &error), -ENOENT);
    assert_string_equal(error.place, "none/new");
    assert_int_equal(make_directory("", &made, &error), -ENOENT);
    assert_int_equal(unlink("link") || symlink("link", "link"), 0);
    assert_int_equal(make_directory("link/new", &made, &error), -ELOOP);
    make_file();
    assert_int_equal(make_directory("folder/file", &made, &error), -ENOTDIR);
    assert_int_equal(make_directory("folder/file/new", &made, &error), -ENOTDIR);
}

static void another_users_symlink_is_not_followed(void **state)
{
    bool made;
    struct error error;
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    assert_int_equal(symlink("folder", "link") || lchown("link", OTHER, OTHER), 0);
    assert_int_equal(make_directory("link", &made, &error), -EPERM);
    assert_non_null(strstr(error.message, "another user's symbolic link"));
    assert_int_equal(make_directory("link/new", &made, &error), -EPERM);
    assert_int_equal(access("folder/new", F_OK), -1);
}

static void another_users_directory_is_refused(void **state)
{
    struct error error;
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    assert_int_equal(chown("folder", OTHER, OTHER), 0);
    assert_int_equal(open_directory("folder", &error), -EPERM);
    assert_non_null(strstr(error.message, "belongs to user 65534"));
}

static void only_the_owners_private_group_may_have_write_access(void **state)
{
    struct error error;
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    assert_int_equal(chmod("folder", 0775), 0);
    assert_int_equal(open_directory("folder", &error), 0);
    assert_int_equal(chown("folder", 0, OWN_GROUP), 0);
    assert_int_equal(open_directory("folder", &error), -EPERM);
}

static void a_file_is_opened_when_nobody_else_can_change_it(void **state)
{
    (void)state;
    make_file();
    assert_int_equal(open_file("folder/file"), 0);
    assert_int_equal(open_file("folder"), -EPERM);
    assert_int_equal(open_file("folder/none"), -ENOENT);
    assert_int_equal(chmod("folder/file", 0646), 0);
    assert_int_equal(open_file("folder/file"), -EPERM);
    assert_int_equal(chmod("folder/file", 0644), 0);
    assert_int_equal(link("folder/file", "link"), 0);
    assert_int_equal(open_file("link"), -EPERM);
    assert_int_equal(mkfifo("folder/pipe", 0600), 0);
    assert_int_equal(open_file("folder/pipe"), -EPERM);
    assert_int_equal(unlink("folder/pipe"), 0);
}

static void a_symlink_to_a_file_is_refused(void **state)
{
    (void)state;
    make_file();
    assert_int_equal(symlink("folder/file", "link"), 0);
    assert_int_equal(open_file("link"), -ELOOP);
}

static void a_file_owned_by_root_is_accepted_for_any_user(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip_because("this needs root");
    make_file();
    assert_int_equal(chmod(top, 0755), 0);
    assert_int_equal(seteuid(OTHER), 0);
    int result = open_file("folder/file");
    assert_int_equal(seteuid(0), 0);
    assert_int_equal(result, 0);
    assert_int_equal(chown("folder/file", OTHER, OTHER), 0);
    assert_int_equal(open_file("folder/file"), -EPERM);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_world_writable_directory_is_refused),
        TEST(a_symlink_to_a_directory_is_refused),
        TEST(a_directory_is_created_through_the_users_own_symlinks),
        TEST(another_users_symlink_is_not_followed),
        TEST(another_users_directory_is_refused),
        TEST(only_the_owners_private_group_may_have_write_access),
        TEST(a_file_is_opened_when_nobody_else_can_change_it),
        TEST(a_symlink_to_a_file_is_refused),
        TEST(a_file_owned_by_root_is_accepted_for_any_user),
    };
    return cmocka_run_group_tests_name("proxy/base/safe_path", tests, NULL, NULL);
}
