/* Tests of changes to a container, against a mock of Docker's API on a Unix socket. */
#include "tests/lib/test.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/adopted/runtime.h"
#include "proxy/base/address.h"

struct mock {
    int listener;
    char requests[3][256];
};

static void *serve(void *context)
{
    static const char *const responses[] = {
        "HTTP/1.0 204 No Content\r\n\r\n",
        "HTTP/1.0 200 OK\r\n\r\n{\"State\":{\"Pid\":42,\"Paused\":true}}",
        "HTTP/1.0 409 Conflict\r\n\r\n{\"message\":\"it is paused\"}"};
    struct mock *mock = context;
    for (size_t i = 0; i < 3; i++) {
        int fd = accept(mock->listener, NULL, NULL);
        if (read(fd, mock->requests[i], sizeof(mock->requests[i]) - 1) > 0)
            dprintf(fd, "%s", responses[i]);
        close(fd);
    }
    return NULL;
}

static void a_container_request_returns_the_new_state_or_the_runtime_error(void **state)
{
    (void)state;
    char directory[] = "/tmp/sever-runtime-XXXXXX";
    struct runtime_container container = {.id = "abc", .name = "db"};
    struct runtime_state found;
    struct address address;
    struct error error;
    pthread_t thread;
    struct mock mock = {.listener = socket(AF_UNIX, SOCK_STREAM, 0)};
    snprintf(container.runtime, sizeof(container.runtime), "unix:%s/api", mkdtemp(directory));
    assert_int_equal(address_parse(container.runtime, &address, NULL), 0);
    assert_int_equal(bind(mock.listener, (struct sockaddr *)&address.storage, address.length), 0);
    assert_int_equal(listen(mock.listener, 1), 0);
    assert_int_equal(pthread_create(&thread, NULL, serve, &mock), 0);

    assert_int_equal(runtime_do(&container, RUNTIME_PAUSE, &found, &error), 0);
    assert_true(found.pid == 42 && found.paused);
    assert_int_equal(runtime_do(&container, RUNTIME_START, &found, &error), -EIO);
    assert_non_null(strstr(error.message, "can't start db: it is paused"));
    pthread_join(thread, NULL);
    assert_non_null(strstr(mock.requests[0], "POST /containers/abc/pause HTTP/1.0\r\n"));
    assert_non_null(strstr(mock.requests[0], "Content-Length: 0\r\n"));
    assert_non_null(strstr(mock.requests[1], "GET /containers/abc/json HTTP/1.0\r\n"));

    close(mock.listener);
    unlink(runtime_socket_path(container.runtime));
    rmdir(directory);
    assert_int_equal(runtime_do(&container, RUNTIME_KILL, &found, &error), -EIO);
    assert_non_null(strstr(error.message, strerror(ENOENT)));
}

static void expect_log(const char *body, size_t length, const char *expected)
{
    struct text log = {0};
    struct runtime_call call = {.log = &log};
    text_append(&call.response, "HTTP/1.0 200 OK\r\n\r\n");
    text_append_bytes(&call.response, body, length);
    assert_int_equal(runtime_read_http(&call, NULL, NULL), 0);
    assert_string_equal(text_get(&log), expected);
    text_free(&call.response);
    text_free(&log);
}

static void a_log_is_read_with_or_without_frames(void **state)
{
    (void)state;
    static const char frames[] = "\1\0\0\0\0\0\0\4out\n\2\0\0\0\0\0\0\6error\n";
    expect_log(frames, sizeof(frames) - 1, "out\nerror\n");
    expect_log(frames, sizeof(frames) - 4, "out\nerr");
    expect_log("a terminal\r\n", 12, "a terminal\r\n");
    expect_log("", 0, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_log_is_read_with_or_without_frames),
        cmocka_unit_test(a_container_request_returns_the_new_state_or_the_runtime_error),
    };
    return cmocka_run_group_tests_name("runtime", tests, NULL, NULL);
}
