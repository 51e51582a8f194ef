#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "chaos/wrap/http_commands.h"

#define OK "HTTP/1.1 200 OK\r\n\r\n"
#define HINTS "HTTP/1.1 103 Early Hints\r\n\r\n"
#define UUID "123e4567-e89b-12d3-a456-426614174000"
#define GET(path, headers) "GET " path " HTTP/1.1\r\n" headers "\r\n"

static struct http_log seen;

/* `position` counts the bytes that the server has sent on the only connection. */
static void note(bool is_request, uint32_t position, const char *text)
{
    struct {
        struct iphdr ip;
        struct tcphdr tcp;
        char text[1000];
    } packet = {.ip = {.version = 4, .ihl = 5, .protocol = IPPROTO_TCP}};
    packet.tcp.doff = 5;
    packet.tcp.source = htons(is_request ? 40000 : 80);
    packet.tcp.dest = htons(is_request ? 80 : 40000);
    packet.tcp.seq = is_request ? 0 : htonl(position);
    packet.tcp.ack_seq = is_request ? htonl(position) : 0;
    snprintf(packet.text, sizeof(packet.text), "%s", text);
    http_log_note(&seen, &(struct http_packet){.bytes = (const uint8_t *)&packet,
                                               .length = 40 + strlen(text),
                                               .is_outgoing = is_request});
}

static void exchange(uint32_t position, const char *request, const char *response)
{
    note(true, position, request);
    note(false, position, response);
}

static int reset(void **state)
{
    (void)state;
    memset(&seen, 0, sizeof(seen));
    return 0;
}

static void each_response_of_a_connection_belongs_to_its_own_request(void **state)
{
    (void)state;
    exchange(1, GET("/missing", ""), "HTTP/1.1 404 Not Found\r\n\r\n");
    exchange(2, "POST /orders HTTP/1.1\r\n\r\n", OK);
    exchange(3, GET("/a", ""), "HTTP/1.1 304 Not Modified\r\n\r\n");
    exchange(4, GET("/a", ""), "HTTP/1.1 503 Unavailable\r\n\r\n");
    note(true, 5, GET("/unanswered", ""));
    note(false, 6, OK);
    assert_int_equal(seen.count, 1);
    assert_string_equal(seen.gets->path, "/a");
    assert_int_equal(seen.gets->successes, 1);
    assert_int_equal(seen.gets->failures, 1);
}

static void the_final_response_decides(void **state)
{
    (void)state;
    exchange(250, GET("/a", ""), HINTS);
    note(false, 250 + sizeof(HINTS) - 1, OK);
    exchange(400, GET("/a", ""), HINTS OK);
    exchange(500, GET("/a", ""), HINTS "HTTP/1.1 500 Error\r\n\r\n");
    assert_int_equal(seen.gets->successes, 2);
    assert_int_equal(seen.gets->failures, 1);
}

static void only_plain_requests_without_credentials_are_kept(void **state)
{
    static const struct {
        const char *request;
        enum http_omission omission;
    } cases[] = {
        {GET("/a", "authorization: Bearer hunter2\r\n"), HTTP_HAS_CREDENTIALS},
        {GET("/a", "Cookie: s=hunter2\r\n"), HTTP_HAS_CREDENTIALS},
        {GET("/a", "X-Api-Key: hunter2\r\n"), HTTP_HAS_CREDENTIALS},
        {GET("/a?b=1&access_%74oken=hunter2", ""), HTTP_HAS_CREDENTIALS},
        {GET("/a?key=hunter2", ""), HTTP_HAS_CREDENTIALS},
        {GET("/a;jsessionid=hunter2", ""), HTTP_HAS_CREDENTIALS},
        {GET("/a?db=redis://me:hunter2@db", ""), HTTP_HAS_CREDENTIALS},
        {GET("/hook/hunter2abcdef0123456789", ""), HTTP_HAS_CREDENTIALS},
        {"GET /hunter2 HTTP/1.1\r\nHost: a\r\n", HTTP_IS_NOT_PLAIN},
        {GET("/a", "Upgrade: websocket\r\n"), HTTP_IS_NOT_PLAIN},
        {GET("/a", "Accept: text/event-stream\r\n"), HTTP_IS_NOT_PLAIN},
        {GET("/a", "Content-Length: 2\r\n"), HTTP_IS_NOT_PLAIN},
        {GET("/app.js?v=1", ""), HTTP_IS_ASSET},
        {GET("/logo", "Sec-Fetch-Dest: image\r\n"), HTTP_IS_ASSET},
        {GET("/admin/shutdown", ""), HTTP_IS_COMMAND},
        {GET("/incr", ""), HTTP_IS_COMMAND},
        {GET("/flush", ""), HTTP_IS_COMMAND},
        {GET("/remove_node", ""), HTTP_IS_COMMAND},
        {GET("/removeNode", ""), HTTP_IS_COMMAND},
        {GET("/step-down", ""), HTTP_IS_COMMAND},
        {GET("/?cmd=shutdown", ""), HTTP_IS_COMMAND},
        {GET("/?key=a&op=del", ""), HTTP_IS_COMMAND},
        {GET("/query?u=admin&p=hunter2", ""), HTTP_HAS_CREDENTIALS},
        {GET("/a?t=" UUID, ""), HTTP_HAS_CREDENTIALS},
        {GET("/hook/" UUID, ""), HTTP_HAS_CREDENTIALS},
        {GET("/get?key=" UUID, ""), HTTP_HAS_CREDENTIALS},
        {GET("/get?key=greeting", ""), HTTP_NOT_OMITTED},
        {GET("/?key=user:1", ""), HTTP_NOT_OMITTED},
        {GET("/get?key=stop", ""), HTTP_NOT_OMITTED},
        {GET("/stops?p=2", ""), HTTP_NOT_OMITTED},
        {GET("/items/" UUID, ""), HTTP_NOT_OMITTED},
        {GET("/get?key=a&author=me", ""), HTTP_NOT_OMITTED},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        reset(state);
        note(true, 1, cases[i].request);
        assert_null(memmem(&seen, sizeof(seen), "hunter2", strlen("hunter2")));
        note(false, 1, OK);
        assert_int_equal(seen.count, cases[i].omission == HTTP_NOT_OMITTED);
        assert_int_equal(seen.omitted[cases[i].omission], 1 - seen.count);
    }
}

static void a_loop_over_identifiers_leaves_room_for_other_requests(void **state)
{
    (void)state;
    for (uint32_t i = 1; i < 1000; i++) {
        char request[64];
        snprintf(request, sizeof(request), GET("/items/%u", ""), i);
        exchange(i, request, OK);
    }
    exchange(1000, GET("/{name}", "Host: shop\r\nAccept: a/b\r\n"), OK);
    const struct http_get *last = &seen.gets[seen.count - 1];
    assert_int_equal(seen.count + seen.omitted[HTTP_EXCEEDS_LIMIT], 1000);
    assert_string_equal(last->path, "/%7Bname%7D");
    assert_string_equal(last->headers.host, "shop");
    assert_string_equal(last->headers.accept, "a/b");
}

#define FORM "Content-Type: application/x-www-form-urlencoded\r\n"
#define JSON "Content-Type: application/json\r\n"
#define URL(path) "\"{address}:{port}" path "\""

struct guess {
    const char *start, *headers, *body, *read_path;
    const char *write, *read; /* These follow "curl ". They are NULL if nothing is guessed. */
};

/* A body of JSON gets a segment of its own, as it does with Python's clients. */
static void check_guess(const struct guess *guess, const char *response)
{
    char request[500];
    struct text write = {0}, read = {0};
    bool is_apart = guess->body[0] == '{';
    reset(NULL);
    snprintf(request, sizeof(request), "%s HTTP/1.1\r\n%sContent-Length: %zu\r\n\r\n%s",
             guess->start, guess->headers, strlen(guess->body), is_apart ? "" : guess->body);
    note(true, 1, request);
    exchange(1, is_apart ? guess->body : "", response);
    exchange(2, GET("/status", ""), OK);
    snprintf(request, sizeof(request), GET("%s", ""), guess->read_path);
    exchange(3, request, OK);
    size_t skipped = http_commands_guess(&seen, &write, &read) ? strlen("curl ") : 0;
    assert_string_equal(text_get(&write) + skipped, guess->write ?: "");
    assert_string_equal(text_get(&read) + skipped, guess->read ?: "");
    text_free(&write);
    text_free(&read);
}

static void a_write_and_a_read_of_one_key_give_commands(void **state)
{
    static const struct guess guesses[] = {
        {"PUT /my-key", FORM, "it's $5", "/my-key", "-X PUT -d \"{value}\" " URL("/{key}"),
         URL("/{key}")},
        {"POST /kv/a", FORM, "b", "/kv/a?stale=1", "-X POST -d \"{value}\" " URL("/kv/{key}"),
         URL("/kv/{key}?stale=1")},
        {"PUT /v2/keys/a", FORM, "value=b&ttl=9", "/v2/keys/a",
         "-X PUT -d \"value={value}&ttl=9\" " URL("/v2/keys/{key}"), URL("/v2/keys/{key}")},
        {"PUT /kv/a?dc=x", "", "b", "/kv/a?dc=x", "-X PUT -d \"{value}\" " URL("/kv/{key}?dc=x"),
         URL("/kv/{key}?dc=x")},
        {"POST /set/a/b", "", "", "/get/a", "-X POST " URL("/set/{key}/{value}"),
         URL("/get/{key}")},
        {"POST /set?k=1&v=1", "", "", "/get?k=1", "-X POST " URL("/set?k={key}&v={value}"),
         URL("/get?k={key}")},
        {"POST /key", FORM, "{\"a\": \"b\"}", "/key/a",
         "-X POST -d \"{\\\"{key}\\\": \\\"{value}\\\"}\" " URL("/key"), URL("/key/{key}")},
        {"POST /put", JSON, "{\"key\":\"u:1\",\"value\":7}", "/get?key=u%3A1",
         "-X POST -H \"Content-Type: application/json\" "
         "-d \"{\\\"key\\\":\\\"{key}\\\",\\\"value\\\":\\\"{value}\\\"}\" " URL("/put"),
         URL("/get?key={key}")},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(guesses) / sizeof(guesses[0]); i++)
        check_guess(&guesses[i], OK);
}

static void secrets_collections_and_failed_writes_give_no_commands(void **state)
{
    static const struct guess guesses[] = {
        {"PUT /a", "Authorization: hunter2\r\n", "b", "/a", NULL, NULL},
        {"PUT /a?token=hunter2", "", "b", "/a", NULL, NULL},
        {"PUT /a", FORM, "value=b&password=hunter2", "/a", NULL, NULL},
        {"PUT /a", FORM, "value=b&dsn=db%3A%2F%2Fme%3Ahunter2%40db", "/a", NULL, NULL},
        {"POST /login", JSON, "{\"user\":\"a\",\"password\":\"hunter2\"}", "/users/a", NULL, NULL},
        {"POST /items", JSON, "{\"name\":\"a\"}", "/items", NULL, NULL},
        {"PUT /a", JSON, "{\"value\":{\"b\":1}}", "/a", NULL, NULL},
        {"PUT /a?note=$(id)", "", "b", "/a", NULL, NULL},
        {"PUT /a?note='", "", "b", "/a", NULL, NULL},
        {"PUT /a", FORM, "value=", "/a", NULL, NULL},
        {"PUT /kv/a", "", "b", "/kv/c", NULL, NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(guesses) / sizeof(guesses[0]); i++)
        check_guess(&guesses[i], OK);
    check_guess(&(struct guess){"PUT /a", "", "b", "/a", NULL, NULL}, "HTTP/1.1 405 No\r\n\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_response_of_a_connection_belongs_to_its_own_request, reset),
        cmocka_unit_test_setup(the_final_response_decides, reset),
        cmocka_unit_test(only_plain_requests_without_credentials_are_kept),
        cmocka_unit_test_setup(a_loop_over_identifiers_leaves_room_for_other_requests, reset),
        cmocka_unit_test(a_write_and_a_read_of_one_key_give_commands),
        cmocka_unit_test(secrets_collections_and_failed_writes_give_no_commands),
    };
    return cmocka_run_group_tests_name("http_log", tests, NULL, NULL);
}
