#include "tests/lib/test.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/virtual/record.h"
#include "proxy/base/file_tree.h"

static char top[] = "/tmp/sever-record-XXXXXX";

static void write_file(const char *name, const char *text, mode_t mode, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%s", top, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_compare(dprintf(fd, "%s", text), >, 0);
    assert_int_equal(fchmod(fd, mode), 0);
    close(fd);
}

static json_t *record_as(const char *user, const char *program, const char *secret)
{
    char paths[2][PATH_MAX], *files[] = {paths[0], paths[1]};
    json_t *record = json_object();
    snprintf(paths[0], PATH_MAX, "%s/%s", top, user);
    setenv("XDG_STATE_HOME", paths[0], 1);
    setenv("TOKEN", secret, 1);
    write_file("server", program, 0755, paths[0]);
    write_file("password", secret, 0644, paths[1]);
    const struct guest_setup setup = {.view = {.project = top, .work = "/"},
                                      .variables = (const char *[]){"TOKEN"},
                                      .variable_count = 1};
    record_add_guest(record, &setup, &(struct guest_outcome){.files = files, .file_count = 2});
    return record;
}

static void check_difference(json_t *before, json_t *after, const char *expected)
{
    struct text text = {0};
    json_decref(record_compare(before, after, &text));
    assert_string_equal(text_get(&text), expected);
    text_free(&text);
    json_decref(before);
    json_decref(after);
}

static void the_owner_of_the_key_sees_that_a_secret_changed(void **state)
{
    (void)state;
    check_difference(record_as("a", "#!1", "x"), record_as("a", "#!1", "x"),
                     "no input is known to have changed");
    check_difference(record_as("a", "#!1", "x"), record_as("a", "#!1", "y"),
                     "these inputs changed: $TOKEN, ./password");
}

static void another_user_can_compare_programs_but_cannot_confirm_a_secret(void **state)
{
    (void)state;
    check_difference(record_as("a", "#!1", "x"), record_as("b", "#!2", "x"),
                     "these inputs changed: ./server; the private hashes of these can't be "
                     "compared: $TOKEN, ./password");
}

static void a_program_from_another_directory_counts_as_changed(void **state)
{
    (void)state;
    check_difference(json_pack("{s:s, s:s}", "/old/etcd", "1", RECORD_HISTORY, "1"),
                     json_pack("{s:s, s:s}", "/new/etcd", "2", RECORD_HISTORY, "2"),
                     "these inputs changed: /new/etcd; only one of the runs used: /old/etcd");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_owner_of_the_key_sees_that_a_secret_changed),
        cmocka_unit_test(another_user_can_compare_programs_but_cannot_confirm_a_secret),
        cmocka_unit_test(a_program_from_another_directory_counts_as_changed),
    };
    if (!mkdtemp(top))
        return 1;
    int failures = cmocka_run_group_tests_name("record", tests, NULL, NULL);
    int fd = open(top, O_PATH | O_CLOEXEC);
    assert_int_equal(file_tree_empty(fd, "."), 0);
    close(fd);
    return rmdir(top) < 0 || failures;
}
