/* Checks which records of `sever wrap` are trusted, and that stale ones are removed. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proxy/wire/wrap_record.h"
#include "tests/lib/files.h"

enum { NOBODY = 65534 };

static char directory[32];
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static struct wrap_record record;
static int listener;

static size_t count_found(void)
{
    struct text urls = {0};
    size_t count = wrap_record_find(&urls);
    if (count)
        assert_string_equal(text_get(&urls) + strlen("unix:"), address.sun_path);
    text_free(&urls);
    return count;
}

static int set_up(void **state)
{
    (void)state;
    snprintf(directory, sizeof(directory), "/tmp/sever-record-XXXXXX");
    assert_non_null(files_begin(directory));
    setenv("XDG_RUNTIME_DIR", directory, 1);
    snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", directory);
    listener = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(wrap_record_create(address.sun_path, &record, NULL), 0);
    assert_int_equal(count_found(), 0);
    assert_int_equal(listen(listener, 16), 0);
    assert_int_equal(count_found(), 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    close(listener);
    wrap_record_remove(&record);
    return files_end(directory);
}

static void a_stale_record_is_removed_even_if_its_socket_answers(void **state)
{
    (void)state;
    assert_int_equal(flock(record.fd, LOCK_UN), 0);
    assert_int_equal(count_found(), 0);
    assert_int_equal(access(text_get(&record.path), F_OK), -1);
}

static void a_record_that_others_can_write_is_ignored(void **state)
{
    (void)state;
    assert_int_equal(fchmod(record.fd, 0620), 0);
    assert_int_equal(count_found(), 0);
}

static void symlinks_and_records_from_other_network_namespaces_are_ignored(void **state)
{
    (void)state;
    char other[64];
    snprintf(other, sizeof(other), "%s/sever-wrap.1.abcdef", directory);
    assert_int_equal(rename(text_get(&record.path), other), 0);
    assert_int_equal(symlink(other, text_get(&record.path)), 0);
    assert_int_equal(count_found(), 0);
}

static void the_record_or_server_of_another_user_is_ignored(void **state)
{
    (void)state;
    if (geteuid() != 0 || fchown(record.fd, NOBODY, NOBODY) != 0)
        skip_because("this needs root");
    assert_int_equal(count_found(), 0);
    assert_int_equal(fchown(record.fd, 0, 0), 0);
    assert_int_equal(count_found(), 1);
    /* A socket has the credentials of the last process that called listen. */
    assert_int_equal(seteuid(NOBODY), 0);
    int code = listen(listener, 16);
    assert_int_equal(seteuid(0) || code, 0);
    assert_int_equal(count_found(), 0);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stale_record_is_removed_even_if_its_socket_answers),
        TEST(a_record_that_others_can_write_is_ignored),
        TEST(symlinks_and_records_from_other_network_namespaces_are_ignored),
        TEST(the_record_or_server_of_another_user_is_ignored),
    };
    return cmocka_run_group_tests_name("wrap_record", tests, NULL, NULL);
}
