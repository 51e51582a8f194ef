/* Tests the API's defences against foreign web pages, oversized requests and slow clients. */
#include "tests/unit/proxy/api/fixture.h"

#include "proxy/base/random.h"
#include "proxy/wire/codec.h"

static void only_loopback_host_headers_are_accepted(void **state)
{
    (void)state;
    static const struct {
        const char *host;
        int status;
    } cases[] = {
        {"localhost", 200},
        {"LOCALHOST:8474", 200},
        {"127.0.0.1", 200},
        {"127.9.8.7:1", 200},
        {"[::1]:8474", 200},
        {"[::1]", 200},
        {"evil.example", 403},
        {"evil.example:8474", 403},
        {"localhost.evil.example", 403},
        {"127.0.0.1.evil", 403},
        {"10.0.0.1:8474", 403},
        {"[::2]:8474", 403},
        {"localhost:8474x", 403},
        {"[::1]x", 403},
        {"", 403},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char line[128];
        snprintf(line, sizeof(line), "Host: %s\r\n", cases[i].host);
        int status = raw("GET /v1/status", line, NULL);
        if (status != cases[i].status)
            fail_msg("Host '%s': %d", cases[i].host, status);
    }
    assert_int_equal(raw("GET /v1/status", "", NULL), 400); /* HTTP/1.1 requires a Host header. */
    assert_int_equal(fixture_raw(fixture, "GET /v1/status HTTP/1.0\r\n\r\n", &text), 403);
}

static void foreign_origins_are_refused(void **state)
{
    (void)state;
    char line[256];
    static const struct {
        const char *origin;
        int status;
    } cases[] = {{"http://evil.example", 403},
                 {"null", 403},
                 {"https://%s", 403},
                 {"http://localhost:3000", 403},
                 {"http://%s", 201}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char origin[160];
        const char *mark = strstr(cases[i].origin, "%s");
        snprintf(origin, sizeof(origin), "%.*s%s",
                 mark ? (int)(mark - cases[i].origin) : (int)strlen(cases[i].origin),
                 cases[i].origin, mark ? fixture->host : "");
        snprintf(line, sizeof(line), "Host: %s\r\nOrigin: %s\r\n", fixture->host, origin);
        int status = raw("POST /v1/partitions", line, "{\"isolate\":\"n1\"}");
        if (status != cases[i].status)
            fail_msg("Origin '%s': %d", origin, status);
    }
    assert_int_equal(fixture->ruleset.partition_count, 1);
}

/* An image, script or no-cors fetch has no Origin header, but the browser sends Sec-Fetch-Site. */
static void cross_site_requests_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *site;
        int status;
    } cases[] = {{"cross-site", 403}, {"same-site", 403}, {"same-origin", 200}, {"none", 200}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char lines[128];
        snprintf(lines, sizeof(lines), "Host: localhost\r\nSec-Fetch-Site: %s\r\n", cases[i].site);
        if (raw("GET /v1/doctor", lines, NULL) != cases[i].status)
            fail_msg("%s: %s", cases[i].site, text_get(&text));
    }
}

/* With --no-token on a network, any Host is accepted, except for a host name from a browser. */
static void dns_rebinding_is_refused_without_a_token(void **state)
{
    (void)state;
    static const struct {
        const char *lines;
        int status;
    } cases[] = {
        {"Host: toxiproxy:8474\r\n", 201},
        {"Host: toxiproxy:8474\r\nUser-Agent: curl/7\r\n", 201},
        {"Host: 10.0.0.1\r\nUser-Agent: Mozilla/5.0\r\n", 201},
        {"Host: 10.0.0.1\r\nOrigin: http://10.0.0.1\r\n", 201},
        {"Host: localhost:1\r\nOrigin: http://localhost:1\r\n", 201},
        {"Host: evil.example\r\nOrigin: http://evil.example\r\n", 403},
        {"Host: evil.example\r\nUser-Agent: Mozilla/5.0\r\n", 403},
        {"Host: 10.0.0.1\r\nOrigin: http://evil.example\r\n", 403},
    };
    fixture_stop(fixture);
    fixture = fixture_create("127.0.0.1:0");
    api_configure(fixture->api, &(struct api_options){.any_host = true});
    assert_int_equal(pthread_create(&fixture->thread, NULL, fixture_serve, fixture), 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        if (raw("POST /v1/partitions", cases[i].lines, "{\"isolate\":\"n1\"}") != cases[i].status)
            fail_msg("%s: %s", cases[i].lines, text_get(&text));
}

static void responses_have_the_right_status_and_headers(void **state)
{
    (void)state;
    assert_int_equal(raw("GET /v1/ruleset", "Host: localhost\r\n", NULL), 200);
    assert_non_null(strstr(text_get(&text), "\r\nETag: \"1\"\r\n"));
    assert_non_null(strstr(text_get(&text), "\r\nContent-Type: application/json\r\n"));
    assert_int_equal(raw("HEAD /v1/ruleset", "Host: localhost\r\n", NULL), 200);
    assert_null(strchr(text_get(&text), '{'));
    assert_int_equal(raw("PATCH /v1/nodes", "Host: localhost\r\n", "{}"), 405);
    assert_non_null(strstr(text_get(&text), "\r\nAllow: GET, HEAD, POST\r\n"));
    assert_non_null(strstr(text_get(&text), "\"code\":\"EOPNOTSUPP\""));
    assert_int_equal(raw("DELETE /v1/status", "Host: localhost\r\n", NULL), 405);
    assert_non_null(strstr(text_get(&text), "\r\nAllow: GET, HEAD\r\n"));
    assert_int_equal(raw("GET /v2/status", "Host: localhost\r\n", NULL), 404);
    assert_int_equal(raw("POST /v1/partitions", "Host: localhost\r\nIf-Match: \"9\"\r\n",
                         "{\"isolate\":\"n1\"}"),
                     412);
    assert_int_equal(
        raw("POST /v1/partitions", "Host: localhost\r\nIf-Match: 1\r\n", "{\"isolate\":\"n1\"}"),
        400);
    assert_int_equal(
        raw("POST /v1/partitions", "Host: localhost\r\nIf-Match: *\r\n", "{\"isolate\":\"n1\"}"),
        201);
    assert_non_null(strstr(text_get(&text), "\r\nETag: \"2\"\r\n"));
    assert_int_equal(raw("POST /v1/partitions", "Host: localhost\r\n",
                         "{\"name\":\"isolate-1\",\"isolate\":\"n1\"}"),
                     409);
    assert_int_equal(raw("POST /v1/partitions", "Host: localhost\r\n", ""), 400);
    assert_int_equal(raw("POST /v1/partitions", "Host: localhost\r\n", "{\n \"isolate\": }"), 400);
    assert_non_null(strstr(text_get(&text), "\"place\":\"line 2, column"));
    assert_int_equal(raw("DELETE /v1/partitions", "Host: localhost\r\n", NULL), 204);
    assert_non_null(strstr(text_get(&text), "\r\nETag: \"3\"\r\n"));
}

static void the_caller_is_identified_from_headers(void **state)
{
    (void)state;
    static const struct {
        const char *headers, *by;
    } cases[] = {
        {"X-Sever-By: me\r\nUser-Agent: severctl/1\r\n", "me"},
        {"User-Agent: severctl/0.1.0\r\n", "severctl"},
        {"User-Agent: sever/0.1.0\r\n", "sever"},
        {"User-Agent: several\r\n", "api"},
        {"", "api"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char headers[256], wanted[64];
        snprintf(headers, sizeof(headers), "Host: localhost\r\n%s", cases[i].headers);
        assert_int_equal(raw("POST /v1/partitions", headers, "{\"isolate\":\"n1\"}"), 201);
        snprintf(wanted, sizeof(wanted), "\"set_by\":\"%s\"", cases[i].by);
        assert_non_null(strstr(text_get(&text), wanted));
    }
    char headers[256];
    snprintf(headers, sizeof(headers), "Host: localhost\r\nX-Sever-By: %064d\r\n", 0);
    assert_int_equal(raw("POST /v1/partitions", headers, "{\"isolate\":\"n1\"}"), 400);
    static const char *const bad[] = {"\xff", "\x1b[2J", "a\x07", "\xc2\x9b"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        snprintf(headers, sizeof(headers), "Host: localhost\r\nX-Sever-By: %s\r\n", bad[i]);
        assert_int_equal(raw("POST /v1/nodes", headers, "{\"name\":\"n9\"}"), 400);
    }
    assert_non_null(strstr(text_get(&text), "\"place\":\"X-Sever-By\""));
}

/* An empty filter must not be treated as an absent one, which would select everything. */
static void queries_without_a_value_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *line, *wanted;
    } cases[] = {
        {"DELETE /v1/faults?link", "write link=n1->n2"},
        {"DELETE /v1/faults?link=", "write link=n1->n2"},
        {"GET /v1/links?node", "write node=n1"},
        {"GET /v1/events?since", "write since=12"},
        {"GET /v1/links?node=n1&node", "twice"},
    };
    assert_int_equal(fixture_request(fixture, "POST", "/v1/faults",
                                     "{\"type\":\"latency\",\"link\":\"n1->n2\",\"delay_ns\":1}",
                                     &text),
                     0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(raw(cases[i].line, "Host: localhost\r\n", NULL), 400);
        if (!strstr(text_get(&text), cases[i].wanted))
            fail_msg("no '%s' in %s", cases[i].wanted, text_get(&text));
    }
    assert_int_equal(fixture->ruleset.fault_count, 1);
}

static void overlong_names_in_a_path_are_refused(void **state)
{
    (void)state;
    char line[512];
    snprintf(line, sizeof(line), "GET /v1/nodes/%0*d", RULESET_FAULT_NAME_MAX - 1, 0);
    assert_int_equal(raw(line, "Host: localhost\r\n", NULL), 404);
    for (int length = RULESET_FAULT_NAME_MAX; length < 400; length += 100) {
        snprintf(line, sizeof(line), "GET /v1/nodes/%0*d", length, 0);
        assert_int_equal(raw(line, "Host: localhost\r\n", NULL), 400);
        assert_non_null(strstr(text_get(&text), "at most 127 bytes"));
    }
}

static void an_oversized_body_gets_413(void **state)
{
    (void)state;
    int fd = fixture_connect(fixture);
    char head[256];
    char *chunk = memory_allocate_zeroed(1, 1 << 20);
    memset(chunk, ' ', 1 << 20);
    snprintf(head, sizeof(head),
             "PUT /v1/ruleset HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
             "Content-Length: %d\r\n\r\n",
             WIRE_BODY_MAX + (1 << 20));
    fixture_send(fd, head, strlen(head));
    for (int i = 0; i <= WIRE_BODY_MAX >> 20; i++)
        fixture_send(fd, chunk, 1 << 20);
    fixture_receive(fd, &text);
    assert_non_null(strstr(text_get(&text), "HTTP/1.1 413"));
    assert_non_null(strstr(text_get(&text), "a request body can have at most 33554432 bytes"));
    close(fd);
    free(chunk);
    assert_int_equal(fixture->ruleset.version, 1);
}

/* Sends a small invalid body. Returns 400 if it was read, and 503 if the memory limit is
 * reached. */
static int small_body(void)
{
    return raw("PUT /v1/ruleset", "Host: localhost\r\n", "{\"nonsense\": 1}");
}

static void total_memory_for_bodies_is_limited(void **state)
{
    (void)state;
    enum { FULL = API_BODIES_MAX / (8 << 20), COUNT = FULL + 1 };
    int fds[COUNT];
    uint64_t end_ns = monotonic_now_ns() + 120 * NS_PER_S;
    /* Freeze the clock, so that no request times out. */
    atomic_store(&fixture->stopped_ns, monotonic_now_ns());
    for (size_t i = 0; i < COUNT; i++)
        fds[i] = send_partial("PUT /v1/ruleset", "Host: localhost\r\n", 8 << 20);
    while (small_body() != 503) /* Wait until the server has received the large bodies. */
        assert_compare(monotonic_now_ns(), <, end_ns);
    assert_non_null(strstr(text_get(&text), "64 MiB"));
    assert_int_equal(raw("GET /v1/status", "Host: localhost\r\n", NULL), 200);
    size_t refused = 0;
    for (size_t i = 0; i < COUNT; i++) {
        fixture_send(fds[i], " ", 1);
        fixture_receive(fds[i], &text);
        refused += strstr(text_get(&text), "HTTP/1.1 503") != NULL;
        close(fds[i]);
    }
    assert_int_equal(refused, 1);
    assert_int_equal(small_body(), 400); /* The memory has been released. */
}

/* Together, these bodies would exceed the memory limit if they were stored. */
static void bodies_of_refused_requests_are_not_kept(void **state)
{
    (void)state;
    enum { COUNT = API_BODIES_MAX / (8 << 20) + 1 };
    static const struct {
        const char *line, *headers, *status;
    } cases[] = {
        {"PUT /v1/ruleset", "Host: evil.example\r\n", "HTTP/1.1 403"},
        {"PUT /v1/ruleset", "Host: localhost\r\nOrigin: http://evil.example\r\n", "HTTP/1.1 403"},
        {"PUT /v1/nowhere", "Host: localhost\r\n", "HTTP/1.1 404"},
        {"PUT /v1/status", "Host: localhost\r\n", "HTTP/1.1 405"},
        {"DELETE /v1/partitions", "Host: localhost\r\n", "HTTP/1.1 204"},
        {"GET /v1/status", "Host: localhost\r\n", "HTTP/1.1 200"},
    };
    int fds[COUNT];
    /* Freeze the clock, so that no request times out. */
    atomic_store(&fixture->stopped_ns, monotonic_now_ns());
    for (size_t i = 0; i < COUNT; i++) {
        size_t which = i % (sizeof(cases) / sizeof(cases[0]));
        fds[i] = send_partial(cases[which].line, cases[which].headers, 9 << 20);
        assert_int_equal(small_body(), 400);
    }
    for (size_t i = 0; i < COUNT; i++) {
        fixture_send(fds[i], " ", 1);
        fixture_receive(fds[i], &text);
        assert_non_null(
            strstr(text_get(&text), cases[i % (sizeof(cases) / sizeof(cases[0]))].status));
        close(fds[i]);
    }
}

static void a_truncated_body_changes_nothing(void **state)
{
    (void)state;
    const char *request =
        "POST /v1/partitions HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n"
        "\r\n{\"isolate\":\"n1\"}";
    int fd = fixture_connect(fixture);
    fixture_send(fd, request, strlen(request));
    shutdown(fd, SHUT_WR);
    assert_int_equal(fixture_request(fixture, "GET", "/v1/status", NULL, &text), 0);
    /* libmicrohttpd may miss a FIN that arrives with data, and the timeout then closes the
     * connection. */
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    fixture_receive(fd, &text);
    assert_string_equal(text_get(&text), "");
    close(fd);
    assert_int_equal(fixture_request(fixture, "GET", "/v1/partitions", NULL, &text), 0);
    assert_string_equal(text_get(&text), "{\"partitions\":[]}");
}

static void deeply_nested_and_malformed_bodies_are_refused(void **state)
{
    (void)state;
    char deep[4096];
    memset(deep, '[', sizeof(deep));
    memcpy(deep, "{\"nodes\":", 9);
    deep[sizeof(deep) - 1] = '\0';
    assert_int_equal(raw("PUT /v1/ruleset", "Host: localhost\r\n", deep), 400);
    assert_non_null(strstr(text_get(&text), "the body is nested deeper than 16 levels"));
    assert_int_equal(raw("PUT /v1/ruleset", "Host: localhost\r\n", "[]"), 400);
    assert_int_equal(raw("PUT /v1/ruleset", "Host: localhost\r\n", "{\"a\":1,\"a\":2}"), 400);
    assert_non_null(strstr(text_get(&text), "duplicate"));
    assert_int_equal(
        raw("PUT /v1/ruleset", "Host: localhost\r\n", "{\"seed\":99999999999999999999}"), 400);
}

/* A client that sends single bytes is disconnected after 30 s. */
static void slow_clients_do_not_block_others(void **state)
{
    (void)state;
    int slow[8];
    const char *start = "POST /v1/partitions HTTP/1.1\r\nHost: localhost\r\nContent-Le";
    for (size_t i = 0; i < 8; i++) {
        slow[i] = fixture_connect(fixture);
        fixture_send(slow[i], start, strlen(start));
    }
    for (size_t i = 0; i < 50; i++) {
        fixture_send(slow[i % 8], "x", 1);
        assert_int_equal(fixture_request(fixture, "GET", "/v1/status", NULL, &text), 0);
    }
    atomic_store(&fixture->skew_ns, 31 * NS_PER_S);
    for (size_t i = 0; i < 8; i++) {
        fixture_receive(slow[i], &text); /* This returns when the server closes the connection. */
        close(slow[i]);
    }
    assert_int_equal(fixture_request(fixture, "GET", "/v1/status", NULL, &text), 0);
}

static void idle_connections_do_not_lock_out_clients(void **state)
{
    (void)state;
    enum { COUNT = API_CONNECTIONS_MAX + 100 };
    static int silent[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        silent[i] = fixture_connect(fixture);
        if (i % 50 == 0)
            assert_int_equal(fixture_request(fixture, "GET", "/v1/nodes", NULL, &text), 0);
    }
    assert_int_equal(raw("GET /v1/status", "Host: localhost\r\n", NULL), 200);
    assert_int_equal(fixture_request(fixture, "GET", "/v1/nodes", NULL, &text), 0);
    for (size_t i = 0; i < COUNT; i++)
        close(silent[i]);
}

static void random_bytes_do_not_crash_the_server(void **state)
{
    (void)state;
    static const char start[8] = {'G', 'E', 'T', ' ', '/', 'v', '1', '/'};
    struct random_stream dice = {.key = 7};
    for (size_t round = 0; round < 200; round++) {
        char noise[256];
        int fd = fixture_connect(fixture);
        for (size_t i = 0; i < sizeof(noise); i++)
            noise[i] = (char)random_next(&dice);
        if (round % 2 == 0)
            memcpy(noise, start, sizeof(start));
        fixture_send(fd, noise, sizeof(noise));
        if (round % 4 < 2)
            shutdown(fd, SHUT_WR);
        close(fd);
    }
    assert_int_equal(fixture_request(fixture, "GET", "/v1/status", NULL, &text), 0);
    assert_int_equal(fixture->ruleset.version, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_loopback_host_headers_are_accepted),
        TEST(foreign_origins_are_refused),
        TEST(cross_site_requests_are_refused),
        TEST(dns_rebinding_is_refused_without_a_token),
        TEST(responses_have_the_right_status_and_headers),
        TEST(the_caller_is_identified_from_headers),
        TEST(queries_without_a_value_are_refused),
        TEST(overlong_names_in_a_path_are_refused),
        TEST(an_oversized_body_gets_413),
        TEST(total_memory_for_bodies_is_limited),
        TEST(bodies_of_refused_requests_are_not_kept),
        TEST(a_truncated_body_changes_nothing),
        TEST(deeply_nested_and_malformed_bodies_are_refused),
        TEST(slow_clients_do_not_block_others),
        TEST(idle_connections_do_not_lock_out_clients),
        TEST(random_bytes_do_not_crash_the_server),
    };
    return cmocka_run_group_tests_name("proxy/api/hostile", tests, NULL, NULL);
}
