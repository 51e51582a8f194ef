/* Tests GET /v1/events. In most tests, the test's own thread runs the server's loop. */
#include "tests/unit/proxy/api/fixture.h"

static int set_up(void **state)
{
    (void)state;
    fixture = fixture_create("127.0.0.1:0");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    fixture_free(fixture);
    text_free(&text);
    return 0;
}

static void turn(int timeout_ms)
{
    struct pollfd polled = {.events = POLLIN};
    api_poll_fds(fixture->api, &polled.fd, 1);
    if (api_deadline_ns(fixture->api, fixture_now_ns(fixture)) > fixture_now_ns(fixture))
        poll(&polled, 1, timeout_ms);
    api_run(fixture->api, fixture_now_ns(fixture));
}

/* Appends any received data. Returns false if the connection is closed. */
static bool receive_some(int fd, struct text *received)
{
    char buffer[65536];
    ssize_t got = recv(fd, buffer, sizeof(buffer), MSG_DONTWAIT);
    if (got > 0)
        text_append_bytes(received, buffer, (size_t)got);
    return got > 0 || (got < 0 && errno == EAGAIN);
}

static void wait_for(int fd, const char *part)
{
    uint64_t end_ns = monotonic_now_ns() + 20 * NS_PER_S;
    while (!strstr(text_get(&text), part)) {
        if (monotonic_now_ns() > end_ns)
            fail_msg("no %s in %s", part, text_get(&text));
        turn(20);
        receive_some(fd, &text);
    }
}

static int listen_with(const char *path, const char *header)
{
    char request[256];
    int fd = fixture_connect(fixture);
    snprintf(request, sizeof(request), "GET %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", path,
             header);
    fixture_send(fd, request, strlen(request));
    text_clear(&text);
    return fd;
}

static int listen_to(const char *path)
{
    return listen_with(path, "");
}

/* Changes the ruleset without going through the API. */
static void change_clock(int64_t offset_ns)
{
    struct ruleset before;
    struct ruleset_clock clock = {.node = "n1", .rule.offset_ns = offset_ns};
    ruleset_copy(&before, &fixture->ruleset);
    ruleset_set_clock(&fixture->ruleset, &clock);
    fixture->ruleset.version++;
    api_note_change(fixture->api, &before, &fixture->ruleset, "SIGHUP");
    ruleset_free(&before);
}

static void a_listener_receives_changes(void **state)
{
    (void)state;
    int fd = listen_to("/v1/events");
    wait_for(fd, "id: 1\nevent: ruleset\ndata: {\"version\":1,\"by\":\"api\",\"changes\":[]}\n\n");
    assert_non_null(strstr(text_get(&text), "Content-Type: text/event-stream\r\n"));
    while (api_deadline_ns(fixture->api, 0) == 0) /* Run until the listener is suspended. */
        turn(0);
    change_clock(2000000);
    /* A pending event makes no descriptor readable, so the deadline must be immediate. */
    assert_int_equal(api_deadline_ns(fixture->api, 5), 5);
    wait_for(fd,
             "id: 2\nevent: ruleset\ndata: {\"version\":2,\"by\":\"SIGHUP\",\"changes\":[\"clock "
             "n1 +2ms\"]}\n\n");
    const char *request = "POST /v1/partitions HTTP/1.1\r\nHost: localhost\r\nContent-Length: "
                          "31\r\n\r\n{\"name\":\"split\",\"isolate\":\"n1\"} ";
    int other = fixture_connect(fixture);
    fixture_send(other, request, strlen(request));
    wait_for(fd, "\"version\":3,\"by\":\"api\",\"changes\":[\"partition split set\"]");
    close(other);
    close(fd);
}

static void a_failed_change_sends_no_event(void **state)
{
    (void)state;
    int fd = listen_to("/v1/events");
    wait_for(fd, "\"changes\":[]");
    const char *request = "DELETE /v1/nodes/n1 HTTP/1.1\r\nHost: localhost\r\n\r\n";
    atomic_store(&fixture->fail_code, -EINVAL);
    int other = fixture_connect(fixture);
    fixture_send(other, request, strlen(request));
    struct text answer = {0};
    while (!strstr(text_get(&answer), "HTTP/1.1 400")) {
        turn(20);
        receive_some(other, &answer);
    }
    text_free(&answer);
    change_clock(1);
    wait_for(fd, "\"version\":2");
    assert_null(strstr(text_get(&text), "removed"));
    close(other);
    close(fd);
}

static void an_idle_listener_receives_heartbeats(void **state)
{
    (void)state;
    assert_int_equal(api_deadline_ns(fixture->api, fixture_now_ns(fixture)), UINT64_MAX);
    int fd = listen_to("/v1/events");
    wait_for(fd, "\"changes\":[]");
    uint64_t now_ns = fixture_now_ns(fixture);
    while (api_deadline_ns(fixture->api, now_ns) <= now_ns)
        turn(20);
    uint64_t deadline_ns = api_deadline_ns(fixture->api, now_ns);
    assert_compare(deadline_ns, >, now_ns);
    assert_compare(deadline_ns, <=, now_ns + 10 * NS_PER_S);
    atomic_store(&fixture->skew_ns, 10 * NS_PER_S);
    wait_for(fd, "id: 1\nevent: heartbeat\ndata: {\"version\":1}\n\n");
    /* A listener does not time out, even after half an hour with only heartbeats. */
    for (int i = 0; i < 180; i++) {
        atomic_fetch_add(&fixture->skew_ns, 10 * NS_PER_S);
        turn(0);
        assert_true(receive_some(fd, &text));
    }
    change_clock(1);
    wait_for(fd, "\"version\":2");
    close(fd);
}

static void the_since_query_replays_recent_changes(void **state)
{
    (void)state;
    for (int i = 1; i <= 300; i++)
        change_clock(i); /* versions 2 to 301 */
    int fd = listen_to("/v1/events?since=299");
    wait_for(fd, "\"version\":301");
    assert_null(strstr(text_get(&text), "id: 299\n"));
    assert_non_null(strstr(text_get(&text),
                           "\"version\":300,\"by\":\"SIGHUP\",\"changes\":[\"clock "
                           "n1 +299ns\"]"));
    assert_null(strstr(text_get(&text), "\"changes\":[]"));
    close(fd);
    /* Try the oldest version in the history, then an older, the current and a future version. */
    fd = listen_to("/v1/events?since=45");
    wait_for(fd, "\"version\":301");
    assert_non_null(strstr(text_get(&text), "id: 46\n"));
    close(fd);
    static const char *const paths[] = {"/v1/events?since=44", "/v1/events?since=301",
                                        "/v1/events?since=9999"};
    for (size_t i = 0; i < 3; i++) {
        fd = listen_to(paths[i]);
        wait_for(fd, "\"version\":301,\"by\":\"api\",\"changes\":[]");
        close(fd);
    }
    fd = listen_to("/v1/events?since=x");
    wait_for(fd, "HTTP/1.1 400");
    close(fd);
}

/* An EventSource reconnects to the same URL, and sends the ID of its last event. */
static void last_event_id_resumes_a_stream(void **state)
{
    (void)state;
    for (int i = 1; i <= 9; i++)
        change_clock(i); /* versions 2 to 10 */
    static const char *const paths[] = {"/v1/events", "/v1/events?since=2"};
    for (size_t i = 0; i < 2; i++) {
        int fd = listen_with(paths[i], "Last-Event-ID: 8\r\n");
        wait_for(fd, "id: 10\n");
        assert_non_null(strstr(text_get(&text), "id: 9\n"));
        assert_null(strstr(text_get(&text), "id: 8\n"));
        close(fd);
    }
    int fd = listen_with("/v1/events", "Last-Event-ID: of another server\r\n");
    wait_for(fd, "\"version\":10,\"by\":\"api\",\"changes\":[]");
    close(fd);
}

/* Builds a ruleset whose change event has several kilobytes. */
static void make_large(struct ruleset *large)
{
    for (int i = 0; i < RULESET_NODES_MAX; i++) {
        struct ruleset_node node = {0};
        snprintf(node.name, sizeof(node.name), "n%060d", i);
        ruleset_add_node(large, &node);
    }
}

static bool is_ended(int fd)
{
    struct pollfd polled = {.fd = fd, .events = POLLRDHUP};
    return poll(&polled, 1, 0) == 1 && (polled.revents & (POLLHUP | POLLERR));
}

static void a_listener_that_does_not_read_is_dropped(void **state)
{
    (void)state;
    struct ruleset empty = {0}, large = {0};
    char wanted[32];
    make_large(&large);
    int slow = listen_to("/v1/events");
    int good = listen_to("/v1/events");
    wait_for(good, "\"changes\":[]");
    while (!is_ended(slow) && large.version < 20000) {
        large.version++;
        api_note_change(fixture->api, &empty, &large, "test");
        /* The listener that reads gets every event, despite the stalled one. */
        text_clear(&text);
        snprintf(wanted, sizeof(wanted), "\"version\":%d,", (int)large.version);
        wait_for(good, wanted);
        assert_true(large.version > API_LISTENER_EVENTS_MAX || !is_ended(slow));
    }
    assert_true(is_ended(slow));
    text_clear(&text);
    change_clock(-1);
    wait_for(good, "clock n1 -1ns");
    ruleset_free(&large);
    close(slow);
    close(good);
}

static void the_number_of_listeners_is_limited(void **state)
{
    (void)state;
    int fds[API_LISTENERS_MAX + 1];
    for (size_t i = 0; i < API_LISTENERS_MAX; i++) {
        fds[i] = listen_to("/v1/events");
        wait_for(fds[i], "\"changes\":[]");
    }
    fds[API_LISTENERS_MAX] = listen_to("/v1/events");
    wait_for(fds[API_LISTENERS_MAX], "HTTP/1.1 503");
    /* The slots of disconnected listeners are reused without waiting for an event or a
     * heartbeat. */
    for (size_t i = 0; i < 3; i++)
        close(fds[i]);
    for (size_t i = 0; i < 3; i++) {
        fds[i] = listen_to("/v1/events");
        wait_for(fds[i], "\"changes\":[]");
    }
    close(fds[API_LISTENERS_MAX]);
    fds[API_LISTENERS_MAX] = listen_to("/v1/events");
    wait_for(fds[API_LISTENERS_MAX], "HTTP/1.1 503");
    change_clock(1);
    for (size_t i = 0; i < API_LISTENERS_MAX; i++) {
        text_clear(&text);
        wait_for(fds[i], "clock n1");
    }
    for (size_t i = 0; i <= API_LISTENERS_MAX; i++)
        close(fds[i]);
}

/* An endless stream does not support HEAD, but the connection remains usable. */
static void head_is_refused(void **state)
{
    (void)state;
    int fd = fixture_connect(fixture);
    const char *requests = "HEAD /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n"
                           "GET /v1/nodes/n1 HTTP/1.1\r\nHost: localhost\r\n\r\n";
    text_clear(&text);
    fixture_send(fd, requests, strlen(requests));
    wait_for(fd, "\"name\":\"n1\"");
    assert_non_null(strstr(text_get(&text), "HTTP/1.1 405"));
    assert_non_null(strstr(text_get(&text), "\r\nAllow: GET\r\n"));
    close(fd);
}

/* --- through the client --- */

struct progress {
    int events, turns;
    char last[256];
};

static bool on_event(void *context, const char *event, json_t *data)
{
    struct progress *progress = context;
    if (!event) {
        progress->turns++;
        return progress->events < 2;
    }
    json_t *changes = json_object_get(data, "changes");
    if (strcmp(event, "ruleset") == 0) {
        progress->events++;
        const char *last = json_string_value(json_array_get(changes, 0));
        snprintf(progress->last, sizeof(progress->last), "%s", last ? last : "");
    }
    if (progress->events == 1) { /* Another client causes the second event. */
        struct wire_client *other = NULL;
        json_t *body = json_pack("{s:s, s:s}", "name", "p", "isolate", "n2");
        assert_int_equal(wire_client_create(fixture->url, "other", &other, NULL), 0);
        assert_int_equal(wire_client_request(other, "POST", "/v1/partitions", body, NULL, NULL), 0);
        json_decref(body);
        wire_client_destroy(other);
    }
    return true;
}

static void the_client_library_receives_events(void **state)
{
    (void)state;
    struct progress progress = {0};
    struct error error = {0};
    assert_int_equal(pthread_create(&fixture->thread, NULL, fixture_serve, fixture), 0);
    int code = wire_client_events(fixture->client, on_event, &progress, &error);
    atomic_store(&fixture->stop, true);
    pthread_join(fixture->thread, NULL);
    assert_int_equal(code, 0);
    assert_int_equal(progress.events, 2);
    assert_compare(progress.turns, >=, 1);
    assert_string_equal(progress.last, "partition p set");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_listener_receives_changes),          TEST(a_failed_change_sends_no_event),
        TEST(an_idle_listener_receives_heartbeats), TEST(the_since_query_replays_recent_changes),
        TEST(last_event_id_resumes_a_stream),       TEST(a_listener_that_does_not_read_is_dropped),
        TEST(the_number_of_listeners_is_limited),   TEST(head_is_refused),
        TEST(the_client_library_receives_events),
    };
    return cmocka_run_group_tests_name("proxy/api/events", tests, NULL, NULL);
}
