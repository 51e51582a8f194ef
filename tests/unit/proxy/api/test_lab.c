/* Tests the endpoints, errors and events of /v1/lab with an in-memory lab. */
#include "tests/unit/proxy/api/fixture.h"

static int set_up(void **state)
{
    (void)state;
    fixture = fixture_start("127.0.0.1:0");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    fixture_stop(fixture);
    text_free(&text);
    return 0;
}

static const char *expect(int code, const char *method, const char *path, const char *body)
{
    int got = fixture_request(fixture, method, path, body, &text);
    if (got != code)
        fail_msg("%s %s: %d and not %d: %s", method, path, got, code, text_get(&text));
    return text_get(&text);
}

static void up(void)
{
    expect(0, "PUT", "/v1/lab", "{\"nodes\":[\"m1\",{\"name\":\"k1\",\"kind\":\"client\"}]}");
}

static void there_is_no_lab_initially(void **state)
{
    (void)state;
    assert_string_equal(expect(0, "GET", "/v1/lab", NULL), "{\"up\":false}");
    expect(-ENOENT, "DELETE", "/v1/lab", NULL);
    /* The endpoint exists, so this is not a 404. */
    expect(-EINVAL, "POST", "/v1/lab/nodes", "{\"name\":\"m9\"}");
    expect(-ENOENT, "GET", "/v1/lab/connections", NULL);
}

static void put_creates_and_returns_the_lab(void **state)
{
    (void)state;
    struct text made = {0};
    up();
    text_append(&made, "%s", text_get(&text));
    assert_string_equal(expect(0, "GET", "/v1/lab", NULL), text_get(&made));
    assert_non_null(strstr(text_get(&made), "\"name\":\"k1\",\"kind\":\"client\",\"number\":2"));
    assert_non_null(strstr(expect(0, "GET", "/v1/nodes", NULL), "10.77.0.1"));
    text_free(&made);
    expect(-EEXIST, "PUT", "/v1/lab", "{\"nodes\":[\"x\"]}");
    expect(0, "DELETE", "/v1/lab", NULL);
    assert_string_equal(expect(0, "GET", "/v1/lab", NULL), "{\"up\":false}");
}

static void invalid_lab_requests_are_refused(void **state)
{
    (void)state;
    assert_string_equal(expect(-EINVAL, "PUT", "/v1/lab", "{}"),
                        "nodes: a lab needs at least one node");
    assert_string_equal(expect(-EINVAL, "PUT", "/v1/lab", "{\"nodes\":[\"a\",{}]}"),
                        "nodes[1].name: 'name' is missing");
    assert_string_equal(expect(-ENOENT, "PUT", "/v1/labs", "{}"),
                        "there is no endpoint /v1/labs; the closest is /v1/lab");
}

static void kernel_refusals_are_server_errors(void **state)
{
    (void)state;
    atomic_store(&fixture->fail_code, -EPERM);
    assert_string_equal(expect(-EIO, "PUT", "/v1/lab", "{\"nodes\":[\"a\"]}"),
                        "the lab was told to fail");
    atomic_store(&fixture->fail_code, -ENOENT);
    expect(-EIO, "PUT", "/v1/lab", "{\"nodes\":[\"a\"]}");
    atomic_store(&fixture->fail_code, -ENOSPC); /* The subnet has no free address. */
    expect(-EINVAL, "PUT", "/v1/lab", "{\"nodes\":[\"a\"]}");
}

static void lab_nodes_are_added_and_removed(void **state)
{
    (void)state;
    up();
    assert_non_null(
        strstr(expect(0, "POST", "/v1/lab/nodes", "{\"name\":\"m6\"}"), "\"number\":3"));
    expect(-EEXIST, "POST", "/v1/lab/nodes", "{\"name\":\"m6\"}");
    assert_string_equal(expect(-EINVAL, "DELETE", "/v1/nodes/m6", NULL),
                        "node 'm6' is in the lab: remove it with severctl lab remove m6, or stop "
                        "the lab with severctl lab down");
    expect(0, "DELETE", "/v1/lab/nodes/m6", NULL);
    expect(-ENOENT, "DELETE", "/v1/lab/nodes/m6", NULL);
}

static void only_a_process_that_has_exited_is_restarted(void **state)
{
    (void)state;
    const char *process = "/v1/lab/nodes/m1/process", *restart = "/v1/lab/nodes/m1/restart";
    assert_non_null(strstr(expect(-ENOENT, "POST", restart, "{}"), "there is no lab"));
    up();
    assert_non_null(strstr(expect(-EINVAL, "POST", restart, "{}"), "m1 has no process"));
    expect(0, "PUT", process, "{\"state\":\"running\",\"pid\":7}");
    assert_non_null(strstr(expect(-EEXIST, "POST", restart, "{}"), "still running (pid 7)"));
    expect(0, "PUT", process, "{\"state\":\"exited\",\"exit_status\":0,\"error\":\"no disk\"}");
    assert_non_null(strstr(expect(0, "GET", "/v1/lab", NULL),
                           "\"process\":{\"state\":\"exited\",\"exit_status\":0,\"error\":"));
    expect(-EINVAL, "POST", restart, "{\"force\":true}");
    assert_string_equal(expect(0, "POST", restart, "{}"),
                        "{\"state\":\"restarting\",\"exit_status\":0}");
    expect(-ENOENT, "POST", "/v1/lab/nodes/m1/restart/now", "{}");
    expect(0, "DELETE", "/v1/lab/nodes/m1", NULL);
    expect(-ENOENT, "POST", restart, "{}");
    assert_null(strstr(expect(0, "GET", "/v1/lab", NULL), "process"));
}

static void invalid_process_reports_are_refused(void **state)
{
    (void)state;
    static const char *const bodies[] = {
        "{}",
        "{\"state\":\"asleep\"}",
        "{\"state\":\"running\"}",
        "{\"state\":\"running\",\"pid\":7,\"signal\":9}",
        "{\"state\":\"exited\"}",
        "{\"state\":\"exited\",\"signal\":9,\"paused\":true}",
        "{\"state\":\"exited\",\"exit_status\":256}",
        "{\"state\":\"exited\",\"exit_status\":1,\"signal\":9}",
        "{\"state\":\"exited\",\"signal\":0}",
        "{\"state\":\"exited\",\"signal\":9,\"command\":\"sh\"}",
    };
    up();
    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++)
        expect(-EINVAL, "PUT", "/v1/lab/nodes/m1/process", bodies[i]);
    assert_null(strstr(expect(0, "GET", "/v1/lab", NULL), "process"));
}

static void forwarded_ports_are_added_and_removed(void **state)
{
    (void)state;
    up();
    assert_string_equal(expect(0, "POST", "/v1/lab/ports", "{\"node\":\"m1\",\"port\":2379}"),
                        "{\"listen\":\"127.0.0.1:4242\",\"node\":\"m1\",\"port\":2379}");
    assert_non_null(strstr(expect(0, "GET", "/v1/lab", NULL), "\"port\":2379"));
    assert_non_null(strstr(expect(-EINVAL, "POST", "/v1/lab/ports", "{\"node\":\"m8\",\"port\":1}"),
                           "node: no such"));
    expect(0, "DELETE", "/v1/lab/ports/127.0.0.1:4242", NULL);
    expect(-ENOENT, "DELETE", "/v1/lab/ports/127.0.0.1%3A4242", NULL);
}

static void the_connection_list_counts_omitted_entries(void **state)
{
    (void)state;
    up();
    assert_string_equal(
        expect(0, "GET", "/v1/lab/connections", NULL),
        "{\"connections\":[{\"node\":\"n1\",\"local\":\"10.77.0.1:40000\",\"remote\":"
        "\"10.77.0.2:2379\",\"to\":\"n2\",\"state\":\"established\",\"cut\":\"out\","
        "\"retransmits\":3},{\"node\":\"n1\",\"local\":\"10.77.0.1:40001\",\"remote\":"
        "\"192.0.2.1:80\",\"to\":null,\"state\":\"syn-sent\",\"cut\":\"none\",\"retransmits\":0}],"
        "\"more\":7}");
}

static bool until(int fd, const char *part)
{
    char buffer[4096];
    ssize_t got = 1;
    while (!strstr(text_get(&text), part) && (got = recv(fd, buffer, sizeof(buffer), 0)) > 0)
        text_append_bytes(&text, buffer, (size_t)got);
    return got > 0;
}

static void a_node_exit_sends_an_event(void **state)
{
    (void)state;
    static const char request[] = "GET /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n";
    int fd = fixture_connect(fixture);
    fixture_send(fd, request, strlen(request));
    text_clear(&text);
    assert_true(until(fd, "\"changes\":[]"));
    struct text other = {0};
    assert_int_equal(fixture_request(fixture, "PUT", "/v1/lab", "{\"nodes\":[\"m1\"]}", &other), 0);
    text_free(&other);
    assert_true(until(fd, "\"changes\":[\"node m1 added\"]"));
    assert_true(until(fd,
                      "event: lab\ndata: {\"version\":2,\"by\":\"test\",\"changes\":[\"lab of 1 "
                      "node up\"]}"));
    atomic_store(&fixture->has_news, true);
    assert_int_equal(eventfd_write(fixture->news_fd, 1), 0);
    assert_true(until(fd,
                      "event: lab\ndata: {\"version\":2,\"by\":\"severd\",\"changes\":[\"node n1 "
                      "of the lab has ended\"]}"));
    close(fd);
}

static void release(void)
{
    atomic_store(&fixture->lab_slow, false);
    assert_int_equal(eventfd_write(fixture->news_fd, 1), 0);
}

static int send_request(const char *request)
{
    int fd = fixture_connect(fixture);
    fixture_send(fd, request, strlen(request));
    return fd;
}

static const char add_m2[] =
    "POST /v1/lab/nodes HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
    "Content-Length: 13\r\n\r\n{\"name\":\"m2\"}";
static const char remove_m2[] =
    "DELETE /v1/lab/nodes/m2 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

/* A second change of the lab starts when the first has finished. */
static void a_slow_lab_change_does_not_block_other_requests(void **state)
{
    (void)state;
    up();
    atomic_store(&fixture->lab_slow, true);
    int first = send_request(add_m2), second = send_request(remove_m2);
    for (int i = 0; i < 3; i++)
        assert_null(strstr(expect(0, "GET", "/v1/lab", NULL), "m2"));
    expect(0, "POST", "/v1/nodes", "{\"name\":\"other\"}");
    char byte;
    assert_int_equal(recv(first, &byte, 1, MSG_DONTWAIT), -1);
    release();
    text_clear(&text);
    assert_true(until(first, "201"));
    assert_true(until(first, "\"name\":\"m2\""));
    text_clear(&text);
    assert_true(until(second, "204"));
    assert_null(strstr(expect(0, "GET", "/v1/lab", NULL), "m2"));
    close(first);
    close(second);
}

static void a_change_completes_after_its_client_disconnects(void **state)
{
    (void)state;
    up();
    atomic_store(&fixture->lab_slow, true);
    int fd = send_request(add_m2);
    /* A request is dropped if its client disconnects before the change has started. */
    while (!atomic_load(&fixture->lab_changing))
        expect(0, "GET", "/v1/lab", NULL);
    close(fd);
    expect(0, "GET", "/v1/lab", NULL);
    release();
    expect(0, "DELETE", "/v1/lab/nodes/m2", NULL);
}

/* fixture_stop destroys the API while both requests are pending. */
static void shutdown_works_with_pending_changes(void **state)
{
    (void)state;
    up();
    atomic_store(&fixture->lab_slow, true);
    int first = send_request(add_m2), second = send_request(remove_m2);
    expect(0, "GET", "/v1/lab", NULL);
    fixture_stop(fixture);
    char bytes[1024];
    while (recv(first, bytes, sizeof(bytes), 0) > 0)
        ;
    while (recv(second, bytes, sizeof(bytes), 0) > 0)
        ;
    close(first);
    close(second);
    fixture = fixture_start("127.0.0.1:0");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(there_is_no_lab_initially),
        TEST(put_creates_and_returns_the_lab),
        TEST(invalid_lab_requests_are_refused),
        TEST(kernel_refusals_are_server_errors),
        TEST(lab_nodes_are_added_and_removed),
        TEST(only_a_process_that_has_exited_is_restarted),
        TEST(invalid_process_reports_are_refused),
        TEST(forwarded_ports_are_added_and_removed),
        TEST(the_connection_list_counts_omitted_entries),
        TEST(a_node_exit_sends_an_event),
        TEST(a_slow_lab_change_does_not_block_other_requests),
        TEST(a_change_completes_after_its_client_disconnects),
        TEST(shutdown_works_with_pending_changes),
    };
    return cmocka_run_group_tests_name("proxy/api/v1/lab", tests, NULL, NULL);
}
