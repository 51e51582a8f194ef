/* Which engines there are, and their answers in HTTP. None is asked. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "proxy/adopt/engine.h"

static struct error error;

static int read_http(const char *bytes, size_t length, json_t **answer)
{
    struct text response = {0};
    text_append_bytes(&response, bytes, length);
    int result = engine_read_http(&response, answer, &error);
    text_free(&response);
    return result;
}

static void only_a_whole_answer_is_read(void **state)
{
    (void)state;
    static const char whole[] =
        "HTTP/1.0 200 OK\r\nApi-Version: 1.41\r\nContent-Type: application/json\r\n\r\n"
        "{\"Pid\":24573,\"Ulimits\":[{\"Hard\":18446744073709551615}]}";
    json_t *answer = NULL;
    for (size_t length = 0; length < strlen(whole); length++)
        assert_int_equal(read_http(whole, length, &answer), -EIO);
    assert_int_equal(read_http(whole, strlen(whole), &answer), 0);
    assert_int_equal((int)json_number_value(json_object_get(answer, "Pid")), 24573);
    json_decref(answer);
}

static void only_404_says_that_a_container_is_gone(void **state)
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
        json_t *answer = NULL;
        assert_int_equal(read_http(cases[i].response, strlen(cases[i].response), &answer),
                         cases[i].code);
        assert_non_null(strstr(error.message, cases[i].reason));
        assert_null(answer);
    }
}

static void the_environment_names_engines_of_this_machine_only(void **state)
{
    (void)state;
    setenv("DOCKER_HOST", "unix:///one.sock", 1);
    setenv("CONTAINER_HOST", "unix:/two.sock", 1);
    struct engines engines = engines_find();
    assert_int_equal(engines.count, 2);
    assert_string_equal(engine_socket_path(engines.names[0]), "/one.sock");
    assert_string_equal(engine_socket_path(engines.names[1]), "/two.sock");
    setenv("DOCKER_HOST", "tcp://engine.invalid:2375", 1);
    setenv("CONTAINER_HOST", "ssh://engine.invalid", 1);
    assert_int_equal(engines_find().count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_whole_answer_is_read),
        cmocka_unit_test(only_404_says_that_a_container_is_gone),
        cmocka_unit_test(the_environment_names_engines_of_this_machine_only),
    };
    return cmocka_run_group_tests_name("proxy/adopt/engine", tests, NULL, NULL);
}
