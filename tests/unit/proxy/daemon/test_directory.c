#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/daemon/directory.h"

static void other_users_can_traverse_a_temporary_directory(void **state)
{
    (void)state;
    struct directory directory;
    struct stat status;
    assert_int_equal(directory_open(&directory, NULL, NULL), 0);
    assert_int_equal(stat(directory.path, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0711);
    directory_close(&directory);
    assert_int_equal(access(directory.path, F_OK), -1);
}

static void a_given_directory_is_made_absolute_and_locked(void **state)
{
    (void)state;
    char parent[] = "/tmp/sever-test-XXXXXX", here[4096];
    struct directory one, other;
    struct error error = {0};
    assert_non_null(mkdtemp(parent));
    assert_non_null(getcwd(here, sizeof(here)));
    assert_int_equal(chdir(parent), 0);
    assert_int_equal(directory_open(&one, "run", &error), 0);
    assert_true(one.made);
    assert_int_equal(one.path[0], '/');
    assert_non_null(strstr(one.path, parent));
    assert_int_equal(directory_open(&other, "./run/", &error), -EBUSY);
    assert_string_equal(error.place, "--run-dir");
    assert_non_null(strstr(error.message, "another severd is using"));
    assert_int_equal(access("run", F_OK), 0);
    directory_close(&one);
    assert_int_equal(access("run", F_OK), -1);
    assert_int_equal(mkdir("run", 0755), 0); /* A directory that already existed is kept. */
    assert_int_equal(directory_open(&one, "run", &error), 0);
    directory_close(&one);
    assert_int_equal(rmdir("run"), 0);
    assert_int_equal(directory_open(&one, "no/such", &error), -ENOENT);
    assert_int_equal(directory_open(&one, "", &error), -ENOENT);
    assert_int_equal(chdir(here), 0);
    assert_int_equal(rmdir(parent), 0);
}

static void a_directory_that_others_can_write_to_is_rejected(void **state)
{
    (void)state;
    char parent[] = "/tmp/sever-test-XXXXXX";
    struct directory directory;
    struct error error = {0};
    assert_non_null(mkdtemp(parent));
    assert_int_equal(chmod(parent, 0777), 0);
    assert_int_equal(directory_open(&directory, parent, &error), -EPERM);
    assert_string_equal(error.place, "--run-dir");
    assert_non_null(strstr(error.message, "other users can write to it: run chmod go-w"));
    assert_int_equal(chmod(parent, 0755), 0);
    if (geteuid() == 0) {
        assert_int_equal(chown(parent, 65534, 65534), 0);
        assert_int_equal(directory_open(&directory, parent, &error), -EPERM);
        assert_non_null(strstr(error.message, "belongs to user 65534"));
    }
    assert_int_equal(rmdir(parent), 0);
}

/* Creates a directory with one file, as a killed severd leaves it, last modified age_s ago. */
static void create_leftover(char *path, const char *page, mode_t mode, time_t age_s)
{
    char file[64];
    struct timespec changed = {.tv_sec = wall_now_ns() / (int64_t)NS_PER_S - age_s};
    const struct timespec times[] = {changed, changed};
    assert_non_null(mkdtemp(path));
    assert_int_equal(chmod(path, mode), 0);
    snprintf(file, sizeof(file), "%s/%s", path, page);
    int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_compare(fd, >=, 0);
    close(fd);
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void clear(const char *path, const char *page)
{
    char file[64];
    snprintf(file, sizeof(file), "%s/%s", path, page);
    assert_int_equal(unlink(file), 0);
    assert_int_equal(rmdir(path), 0);
}

static void orphaned_run_directories_are_removed(void **state)
{
    (void)state;
    char orphan[] = "/tmp/severd-XXXXXX", young[] = "/tmp/severd-XXXXXX",
         held[] = "/tmp/severd-XXXXXX", other[] = "/tmp/severd-XXXXXX",
         given[] = "/tmp/severd-XXXXXX";
    struct directory directory;
    create_leftover(held, "n1.clock", 0711, 3600);
    int lock = open(held, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(flock(lock, LOCK_EX | LOCK_NB), 0);
    create_leftover(orphan, "n1.clock", 0711, 3600);
    create_leftover(young, "n1.clock", 0711, 0);
    create_leftover(other, "notes", 0711, 3600);
    create_leftover(given, "n1.clock", 0755, 3600);
    assert_int_equal(directory_open(&directory, NULL, NULL), 0);
    assert_int_equal(access(orphan, F_OK), -1);
    clear(young, "n1.clock");
    clear(held, "n1.clock");
    clear(other, "notes");
    clear(given, "n1.clock");
    close(lock);
    directory_close(&directory);
}

/* Imitates a container with a read-only file system. This process stays in a new mount namespace
 * afterwards. */
static void a_run_directory_is_created_even_if_tmp_is_read_only(void **state)
{
    (void)state;
    struct directory directory;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip_because("no mount namespace: %s", strerror(errno));
    assert_int_equal(mount("tmpfs", "/tmp", "tmpfs", MS_RDONLY, NULL), 0);
    int result = directory_open(&directory, NULL, NULL);
    assert_int_equal(umount("/tmp"), 0);
    assert_int_equal(result, 0);
    assert_int_equal(access(directory.path, W_OK), 0);
    directory_close(&directory);
    assert_int_equal(access(directory.path, F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_users_can_traverse_a_temporary_directory),
        cmocka_unit_test(a_given_directory_is_made_absolute_and_locked),
        cmocka_unit_test(a_directory_that_others_can_write_to_is_rejected),
        cmocka_unit_test(orphaned_run_directories_are_removed),
        /* This test must run last, because it makes /tmp read-only. */
        cmocka_unit_test(a_run_directory_is_created_even_if_tmp_is_read_only),
    };
    return cmocka_run_group_tests_name("proxy/daemon directory", tests, NULL, NULL);
}
