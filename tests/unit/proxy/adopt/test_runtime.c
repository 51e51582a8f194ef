/* Tests how container runtimes are found and their HTTP responses are parsed. No runtime is
 * contacted. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "proxy/adopt/runtime.h"

static struct error error;

static int read_http(const char *bytes, size_t length, json_t **body)
{
    struct runtime_call call = {0};
    text_append_bytes(&call.response, bytes, length);
    int result = runtime_read_http(&call, body, &error);
    text_free(&call.response);
    return result;
}

static void a_truncated_response_is_rejected(void **state)
{
    (void)state;
    static const char whole[] =
        "HTTP/1.0 200 OK\r\nApi-Version: 1.41\r\nContent-Type: application/json\r\n\r\n"
        "{\"Pid\":24573,\"Ulimits\":[{\"Hard\":18446744073709551615}]}";
    json_t *body = NULL;
    for (size_t length = 0; length < strlen(whole); length++)
        assert_int_equal(read_http(whole, length, &body), -EIO);
    assert_int_equal(read_http(whole, strlen(whole), &body), 0);
    assert_int_equal((int)json_number_value(json_object_get(body, "Pid")), 24573);
    json_decref(body);
}

static void json_with_unusual_escapes_and_numbers_is_accepted(void **state)
{
    (void)state;
    static const struct {
        const char *given, *read;
    } cases[] = {
        {"{\"a\\u0000\":\"b\\u0000c\"}", "{\"a\\ufffd\":\"b\\ufffdc\"}"},
        {"[\"\\ud800\",\"\\uDC00\\ud800x\"]", "[\"\\ufffd\",\"\\ufffd\\ufffdx\"]"},
        {"[\"\\ud83d\\ud83d\\ude00\"]", "[\"\\ufffd\\ud83d\\ude00\"]"},
        {"[\"\\\\u0000\",\"\\\"1e999\"]", "[\"\\\\u0000\",\"\\\"1e999\"]"},
        {"[1e999,-0.5E+4000,1e-999,0e999,7]", "[1e308,-1e308,0.0,0.0,7.0]"},
        {"[\"\\u000\"]", NULL},
        {"[0x1p9999]", NULL},
        {"[\"\\", NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char response[128];
        json_t *body = NULL, *right = cases[i].read ? json_loads(cases[i].read, 0, NULL) : NULL;
        snprintf(response, sizeof(response), "HTTP/1.0 200 OK\r\n\r\n%s", cases[i].given);
        assert_int_equal(read_http(response, strlen(response), &body), cases[i].read ? 0 : -EIO);
        assert_true(!cases[i].read || json_equal(body, right));
        json_decref(body);
        json_decref(right);
    }
}

static void only_status_404_means_that_a_container_is_gone(void **state)
{
    (void)state;
    static const struct {
        const char *response, *reason;
        int code;
    } cases[] = {
        {"HTTP/1.0 404 Not Found\r\n\r\n{\"message\":\"No such container: db\"}\n", "404", -ENOENT},
        {"HTTP/1.1 500 Internal Server Error\r\n\r\n{}", "500", -EIO},
        {"HTTP/1.0 403 Forbidden\r\n\r\n{\"message\":\"denied by policy\"}",
         "403: denied by policy", -EIO},
        {"HTTP/1.0 200 OK\r\n\r\n<html>", "not JSON", -EIO},
        {"-ERR unknown command\r\n\r\n[]", "not HTTP", -EIO},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *body = NULL;
        assert_int_equal(read_http(cases[i].response, strlen(cases[i].response), &body),
                         cases[i].code);
        assert_non_null(strstr(error.message, cases[i].reason));
        assert_null(body);
    }
}

static void remote_runtimes_in_the_environment_are_ignored(void **state)
{
    (void)state;
    setenv("DOCKER_HOST", "unix:///one.sock", 1);
    setenv("CONTAINER_HOST", "unix:/two.sock", 1);
    struct runtimes runtimes = runtimes_find();
    assert_int_equal(runtimes.count, 2);
    assert_string_equal(runtime_socket_path(runtimes.names[0]), "/one.sock");
    assert_string_equal(runtime_socket_path(runtimes.names[1]), "/two.sock");
    setenv("DOCKER_HOST", "tcp://engine.invalid:2375", 1);
    setenv("CONTAINER_HOST", "ssh://engine.invalid", 1);
    assert_int_equal(runtimes_find().count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_truncated_response_is_rejected),
        cmocka_unit_test(json_with_unusual_escapes_and_numbers_is_accepted),
        cmocka_unit_test(only_status_404_means_that_a_container_is_gone),
        cmocka_unit_test(remote_runtimes_in_the_environment_are_ignored),
    };
    return cmocka_run_group_tests_name("proxy/adopt/runtime", tests, NULL, NULL);
}
