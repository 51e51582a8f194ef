#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "chaos/cluster/http_fetch.h"
#include "chaos/cluster/http_request.h"
#include "chaos/cluster/published.h"
#include "chaos/cluster/recorded_probe.h"
#include "proxy/base/monotonic.h"

static struct http_request request;
static struct address address;

static int listen_anywhere(void)
{
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    address = address_from_bytes("\x7f\0\0\1", 4, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address.storage, address.length), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address.storage, &address.length),
                     0);
    return listener;
}

/* Returns the server's end of the connection. */
static int begin(uint64_t delay_ns, uint64_t timeout_ns)
{
    int listener = listen_anywhere();
    assert_int_equal(
        http_request_begin(&request, &address, "/", delay_ns, monotonic_now_ns() + timeout_ns),
        -EINPROGRESS);
    int server = accept(listener, NULL, NULL);
    close(listener);
    return server;
}

static void reply(int server, const char *text)
{
    assert_int_equal(write(server, text, strlen(text)), strlen(text));
}

static void a_status_may_arrive_in_parts_and_its_body_need_not_end(void **state)
{
    (void)state;
    char bytes[200] = "";
    int server = begin(0, 60 * NS_PER_S);
    reply(server, "HTTP/1.0 4");
    assert_int_equal(poll(&(struct pollfd){.fd = request.fd, .events = POLLIN}, 1, -1), 1);
    assert_int_equal(http_request_advance(&request), -EINPROGRESS);
    reply(server, "01 Unauthorized\r\n\r\n");
    assert_int_equal(http_request_finish(&request, -1), 0);
    assert_int_equal(request.status, 401);
    assert_true(read(server, bytes, sizeof(bytes) - 1) > 0);
    assert_non_null(strstr(bytes, "GET / HTTP/1.1\r\nHost: localhost\r\n"));
    close(server);
}

static void a_server_that_greets_is_sent_nothing(void **state)
{
    (void)state;
    char byte;
    int server = begin(60 * NS_PER_S, 60 * NS_PER_S);
    reply(server, "220 mail ready\r\n");
    assert_int_equal(http_request_finish(&request, -1), -EPROTO);
    assert_int_equal(read(server, &byte, 1), 0);
    close(server);
}

static void other_protocols_have_no_status(void **state)
{
    (void)state;
    static const char *const replies[] = {"\x15\x03\x01", "GET / HTTP/1.1\r\n", "HTTP/1.1 2",
                                          "HTTP/1.1 000 x"};
    for (size_t i = 0; i < sizeof(replies) / sizeof(replies[0]); i++) {
        int server = begin(0, 60 * NS_PER_S);
        reply(server, replies[i]);
        shutdown(server, SHUT_WR);
        assert_int_equal(http_request_finish(&request, -1), -EPROTO);
        close(server);
    }
}

static void silence_and_a_closed_port_are_told_apart(void **state)
{
    (void)state;
    int server = begin(NS_PER_S, 300 * NS_PER_MS);
    assert_int_equal(http_request_finish(&request, -1), -ETIMEDOUT);
    close(server);
    close(listen_anywhere());
    int code = http_request_begin(&request, &address, "/", 0, UINT64_MAX);
    assert_int_equal(code == -EINPROGRESS ? http_request_finish(&request, -1) : code,
                     -ECONNREFUSED);
}

static void an_answer_must_not_get_worse(void **state)
{
    (void)state;
    static const int cases[][3] = {{200, 302, true},  {302, 200, true},  {200, 429, true},
                                   {401, 403, true},  {404, 200, true},  {502, 500, true},
                                   {200, 404, false}, {302, 502, false}, {401, 500, false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(published_is_as_good(cases[i][1], cases[i][0]), cases[i][2]);
}

static void check_redirect(int status, const char *headers, const char *expected)
{
    request = (struct http_request){.status = status, .path = "/app/start"};
    assert_int_equal(address_parse("10.0.0.2:8080", &request.target, NULL), 0);
    char path[HTTP_PATH_MAX] = "";
    snprintf(request.head, sizeof(request.head), "HTTP/1.1 %d X\r\n%s", status, headers);
    assert_int_equal(http_request_find_redirect(&request, "web", 9090, path), *expected != '\0');
    assert_string_equal(path, expected);
}

static void only_a_redirect_to_the_same_server_is_followed(void **state)
{
    (void)state;
    check_redirect(302, "A: b\r\nlocation:  /notes?a=1#top\r\n\r\n", "/notes?a=1");
    check_redirect(301, "Location: http://localhost/notes/\r\n", "/notes/");
    check_redirect(302, "Location: http://localhost:8080/login\r\n", "/login");
    check_redirect(302, "Location: HTTP://127.0.0.1:9090\r\n", "/");
    check_redirect(302, "Location: //web:8080/a/../b\r\n", "/b");
    check_redirect(302, "Location: login?next=%2F\r\n", "/app/login?next=%2F");
    check_redirect(302, "Location: http://localhost:7000/other\r\n", "");
    check_redirect(201, "Location: /notes\r\n", "");
    check_redirect(302, "Location: http://localhost.example/\r\n", "");
    check_redirect(302, "Location: https://localhost/\r\n", "");
    check_redirect(302, "Location: //example/\r\n", "");
    check_redirect(302, "Location: /a b\r\n", "");
    check_redirect(302, "Location: /cut", "");
    check_redirect(302, "A: b\r\n\r\nLocation: /body\r\n", "");
}

static void *fetch(void *argument)
{
    int *result = argument;
    uint64_t timeout_ns = *result == -ETIMEDOUT ? NS_PER_S : 60 * NS_PER_S;
    *result =
        http_fetch(&address, "/", &(struct http_headers){0}, monotonic_now_ns() + timeout_ns, -1);
    return NULL;
}

/* The server keeps the connection open only if a timeout is expected. */
static void check_fetch(const char *response, int expected)
{
    int listener = listen_anywhere(), result = expected;
    char bytes[200];
    pthread_t client;
    assert_int_equal(pthread_create(&client, NULL, fetch, &result), 0);
    int server = accept(listener, NULL, NULL);
    assert_true(read(server, bytes, sizeof(bytes)) >= 0);
    reply(server, response);
    if (expected != -ETIMEDOUT)
        shutdown(server, SHUT_WR);
    pthread_join(client, NULL);
    close(server);
    close(listener);
    assert_int_equal(result, expected);
}

static void a_recorded_probe_needs_the_whole_final_response(void **state)
{
    (void)state;
    check_fetch("HTTP/1.0 200 OK\r\n\r\nab", 200);
    check_fetch("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 Error\r\n\r\n", 500);
    check_fetch("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab", -EBADMSG);
    check_fetch("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab", -ETIMEDOUT);
    check_fetch("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n", -EBADMSG);
    assert_int_equal(http_fetch(&address, "/", &(struct http_headers){0}, UINT64_MAX, -1),
                     -ECONNREFUSED);
}

static void a_recorded_status_must_not_get_worse(void **state)
{
    (void)state;
    static const int cases[][3] = {{200, 204, true},  {302, 200, true},  {404, 400, true},
                                   {200, 103, false}, {200, 307, false}, {200, 404, false},
                                   {200, 429, false}, {404, 429, false}, {404, 500, false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(recorded_probe_accepts(cases[i][0], cases[i][1]), cases[i][2]);
}

static void a_follower_does_not_hide_the_result_of_its_leader(void **state)
{
    (void)state;
    static const struct {
        int leader, follower;
    } cases[] = {{500, 307}, {500, 404}, {-ETIMEDOUT, 307}, {-ETIMEDOUT, 404}, {404, 307}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int leader = cases[i].leader, follower = cases[i].follower;
        assert_int_equal(recorded_probe_choose_result(leader, follower), leader);
        assert_int_equal(recorded_probe_choose_result(follower, leader), leader);
    }
}

static void an_outage_is_not_taken_for_missing_data(void **state)
{
    (void)state;
    static const int cases[][2] = {{302, false},        {404, true},           {500, true},
                                   {-ECONNRESET, true}, {502, false},          {503, false},
                                   {-ETIMEDOUT, false}, {-ECONNREFUSED, false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(recorded_probe_may_lack_data(cases[i][0]), cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_redirect_to_the_same_server_is_followed),
        cmocka_unit_test(a_status_may_arrive_in_parts_and_its_body_need_not_end),
        cmocka_unit_test(a_server_that_greets_is_sent_nothing),
        cmocka_unit_test(other_protocols_have_no_status),
        cmocka_unit_test(silence_and_a_closed_port_are_told_apart),
        cmocka_unit_test(an_answer_must_not_get_worse),
        cmocka_unit_test(a_recorded_probe_needs_the_whole_final_response),
        cmocka_unit_test(an_outage_is_not_taken_for_missing_data),
        cmocka_unit_test(a_recorded_status_must_not_get_worse),
        cmocka_unit_test(a_follower_does_not_hide_the_result_of_its_leader),
    };
    return cmocka_run_group_tests_name("http_request", tests, NULL, NULL);
}
