/* Checks that a slow GET /v1/doctor does not block other requests. */
#include "tests/unit/proxy/api/fixture.h"

static int set_up(void **state)
{
    fixture_set_up(state);
    atomic_store(&fixture->doctor_waits, true);
    return 0;
}

static int send_request(void)
{
    static const char request[] =
        "GET /v1/doctor HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    int fd = fixture_connect(fixture);
    fixture_send(fd, request, sizeof(request) - 1);
    return fd;
}

static void await_examinations(unsigned count)
{
    uint64_t deadline_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (atomic_load(&fixture->examinations) < count)
        assert_compare(monotonic_now_ns(), <, deadline_ns);
}

static void finish_examination(void)
{
    atomic_store(&fixture->doctor_waits, false);
    assert_int_equal(eventfd_write(fixture->doctor_fd, 1), 0);
}

static void take_response(int fd)
{
    fixture_receive(fd, &text);
    close(fd);
    assert_has("HTTP/1.1 200 OK\r\n");
    assert_has("Content-Type: application/json\r\n");
    assert_has("{\"checks\":[{\"name\":\"open files\",\"ok\":true,");
    assert_has("\"advice\":\"load veth\"}]}");
}

/* Concurrent requests share one examination. */
static void other_requests_are_served_during_an_examination(void **state)
{
    (void)state;
    int first = send_request();
    await_examinations(1);
    int second = send_request();
    assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
    assert_int_equal(call_api("POST", "/v1/partitions", "{\"name\":\"p\",\"links\":[\"n1->n2\"]}"),
                     0);
    assert_int_equal(atomic_load(&fixture->examinations), 1);
    finish_examination();
    take_response(first);
    take_response(second);
    /* The second request may have arrived after the first examination. */
    assert_in_range(atomic_load(&fixture->examinations), 1, 2);
    /* A later request starts a new examination. */
    assert_int_equal(call_api("GET", "/v1/doctor", NULL), 0);
    assert_in_range(atomic_load(&fixture->examinations), 2, 3);
}

static void a_client_may_disconnect_during_an_examination(void **state)
{
    (void)state;
    int gone = send_request();
    await_examinations(1);
    close(gone);
    int stays = send_request();
    assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
    finish_examination();
    take_response(stays);
    assert_int_equal(call_api("GET", "/v1/status", NULL), 0);
}

static void shutdown_waits_for_an_examination(void **state)
{
    (void)state;
    int client = send_request();
    await_examinations(1);
    finish_examination();
    close(client); /* The teardown shuts the API down. */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(other_requests_are_served_during_an_examination),
        TEST(a_client_may_disconnect_during_an_examination),
        TEST(shutdown_waits_for_an_examination),
    };
    return cmocka_run_group_tests_name("proxy/api/v1/doctor", tests, NULL, NULL);
}
