#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/run/directory.h"
#include "tests/lib/files.h"

enum { OTHER = 65534 }; /* the user "nobody" */

static char work[] = "/tmp/sever-directory-XXXXXX";
static struct error error;
static char *shown, *absolute;
static int directory_fd = -1;

/* Returns 0 or a negative errno. */
static int make(const char *wanted)
{
    if (directory_fd >= 0)
        close(directory_fd);
    free(shown);
    free(absolute);
    shown = absolute = NULL;
    error = (struct error){0};
    directory_fd = directory_make(wanted, "short-1", &shown, &absolute, &error);
    return directory_fd < 0 ? directory_fd : 0;
}

static void touch(const char *path)
{
    int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0644);
    assert_compare(fd, >=, 0);
    close(fd);
}

static int enter(void **state)
{
    (void)state;
    return mkdir("here", 0755) || chdir("here");
}

static int leave(void **state)
{
    (void)state;
    return make("last") || chdir(work) || files_remove_directory("here");
}

static void a_given_directory_must_be_new_or_empty(void **state)
{
    (void)state;
    assert_int_equal(make("given"), 0);
    assert_string_equal(shown, "given");
    assert_int_equal(absolute[0], '/');
    assert_int_equal(make("given"), 0);
    touch("given/report.json");
    assert_int_equal(make("given"), -EEXIST);
    assert_string_equal(error.place, "given");
    assert_non_null(strstr(error.message, "choose a new or empty directory"));
}

static void the_parents_of_a_given_directory_are_created(void **state)
{
    (void)state;
    assert_int_equal(make("night/parts/1/"), 0);
    assert_int_equal(make("night/parts/2"), 0);
    assert_int_equal(access("night/parts/1", W_OK), 0);
    touch("file");
    assert_compare(make("file/parts/1"), <, 0);
    assert_string_equal(error.place, "file/parts/1");
}

static void default_directories_are_numbered(void **state)
{
    (void)state;
    assert_int_equal(make(NULL), 0);
    assert_string_equal(shown, "./sever-results/short-1");
    assert_int_equal(make(NULL), 0);
    assert_string_equal(shown, "./sever-results/short-1.2");
    assert_int_equal(access(absolute, W_OK), 0);
}

static void failing_to_create_the_directory_suggests_the_out_option(void **state)
{
    (void)state;
    touch("sever-results");
    assert_int_equal(make(NULL), -ENOTDIR);
    assert_string_equal(error.place, "./sever-results");
    assert_non_null(strstr(error.message, "--out DIR"));
    assert_int_equal(unlink("sever-results") || rmdir("../here"), 0);
    assert_int_equal(make(NULL), -ENOENT); /* The working directory no longer exists. */
    assert_string_equal(error.place, "./sever-results");
    assert_non_null(strstr(error.message, "--out DIR"));
    assert_int_equal(chdir(work) || enter(NULL), 0);
}

static void discarding_the_last_run_removes_the_results_directory(void **state)
{
    (void)state;
    char first[PATH_MAX] = "";
    assert_int_equal(make(NULL), 0);
    int first_fd = dup(directory_fd);
    strncpy(first, absolute, sizeof(first) - 1);
    assert_int_equal(make(NULL), 0);
    touch("sever-results/short-1.2/log");
    directory_discard(directory_fd, absolute, false);
    assert_int_equal(access("sever-results/short-1.2", F_OK), -1);
    directory_discard(first_fd, first, true);
    assert_int_equal(access("sever-results/short-1", F_OK), 0);
    directory_discard(first_fd, first, false);
    assert_int_equal(access("sever-results", F_OK), -1);
    close(first_fd);
}

/* Another user could have created these first, in a world-writable directory. */
static void a_directory_that_others_can_write_is_refused(void **state)
{
    (void)state;
    assert_int_equal(mkdir("sever-results", 0755) || mkdir("given", 0755), 0);
    assert_int_equal(chmod("sever-results", 0777) || chmod("given", 0777), 0);
    assert_int_equal(make(NULL), -EPERM);
    assert_non_null(strstr(error.message, "--out DIR"));
    assert_int_equal(make("given"), -EPERM);
    assert_int_equal(chmod("sever-results", 0755) || chmod("given", 0755), 0);
    if (geteuid() == 0) {
        assert_int_equal(chown("sever-results", OTHER, OTHER) || chown("given", OTHER, OTHER), 0);
        assert_int_equal(make(NULL), -EPERM);
        assert_non_null(strstr(error.message, "belongs to user 65534"));
        assert_int_equal(make("given"), -EPERM);
        /* We own a directory that we create, wherever it is. */
        assert_int_equal(make("given/own"), 0);
    }
    assert_int_equal(rename("sever-results", "moved") || symlink("moved", "sever-results"), 0);
    assert_compare(make(NULL), <, 0);
    assert_int_equal(unlink("sever-results"), 0);
}

static int make_work(void **state)
{
    (void)state;
    return !files_begin(work) || chdir(work);
}

static int remove_work(void **state)
{
    (void)state;
    free(shown);
    free(absolute);
    return chdir("/") || files_end(work);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)

static void free_text_becomes_a_safe_file_name(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"split brain with three", "split-brain-with-three"},
        {"a/b: c!", "a-b-c"},
        {"../..", "experiment"},
        {"", "experiment"},
        {"v1.2_x", "v1.2_x"},
        {"\xc3\xa9t\xc3\xa9", "t"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text out = {0};
        directory_append_slug(cases[i][0], &out);
        assert_string_equal(text_get(&out), cases[i][1]);
        text_free(&out);
    }
}

static void only_one_command_owns_a_directory(void **state)
{
    (void)state;
    for (int fresh = 0; fresh < 2; fresh++) {
        const char *path = fresh ? "sever-results/short-1" : "given";
        assert_int_equal(make(fresh ? NULL : path), 0);
        int owner = dup(directory_fd);
        assert_int_equal(make(path), -EEXIST);
        assert_non_null(strstr(error.message, "another sever command"));
        close(owner);
        assert_int_equal(make(path), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(free_text_becomes_a_safe_file_name),
        TEST(a_given_directory_must_be_new_or_empty),
        TEST(the_parents_of_a_given_directory_are_created),
        TEST(default_directories_are_numbered),
        TEST(failing_to_create_the_directory_suggests_the_out_option),
        TEST(discarding_the_last_run_removes_the_results_directory),
        TEST(a_directory_that_others_can_write_is_refused),
        TEST(only_one_command_owns_a_directory),
    };
    return cmocka_run_group_tests_name("chaos/run/directory", tests, make_work, remove_work);
}
