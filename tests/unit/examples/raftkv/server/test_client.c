/* Tests backpressure on a client that sends many commands and reads few responses. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "tests/unit/examples/raftkv/server/client_fixture.h"

enum { VALUE = 1 << 20 };

static void set_value(struct server *server, const char *value)
{
    struct bytes command = {0}, reply = {0};
    struct resp_argument arguments[] = {{(const uint8_t *)"k", 1},
                                        {(const uint8_t *)value, strlen(value)}};
    kv_encode(&command, KV_SET, arguments, 2);
    assert_true(kv_apply(server->node.kv, bytes_get(&command), bytes_length(&command), &reply));
    bytes_free(&command);
    bytes_free(&reply);
}

/* --------------------------------------------------------------------------------- tests --- */

/* The later reads return a value that was set after they were granted. This shows that their
 * responses were not buffered in advance. */
static void reads_are_answered_when_there_is_room(void **state)
{
    enum { READS = 64 };
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    char *value = make_value(VALUE), start[16];
    set_value(server, value);
    for (unsigned i = 0; i < READS; i++)
        add_line(fixture, "GET k");
    await_waiting(fixture, READS);
    grant_reads(server);
    requests_settle(&server->node);
    assert_null(server->node.first_request); /* Granted reads have no slot and no timeout. */
    assert_int_equal(server->node.free_count, server->node.slot_count);
    for (unsigned i = 0; i < 1000; i++) /* the sockets' buffers fill up */
        turn(fixture);
    assert_compare(server->node.commands_processed, <, READS);
    set_value(server, "new");
    unsigned old = 0;
    for (unsigned i = 0; i < READS; i++) {
        await_answer(fixture, start);
        if (old == i && strcmp(start, "$1048576") == 0)
            old++;
        else
            assert_string_equal(start, "$3");
    }
    assert_in_range(old, 1, READS - 1);
    assert_int_equal(server->node.commands_processed, READS);
    free(value);
}

static void a_write_waits_for_earlier_reads(void **state)
{
    enum { READS = 40 };
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    char *value = make_value(VALUE), start[16];
    set_value(server, value);
    for (unsigned i = 0; i < READS; i++)
        add_line(fixture, "GET k");
    add_line(fixture, "PING");
    add_line(fixture, "SET k new");
    add_line(fixture, "PING");
    await_waiting(fixture, READS);
    grant_reads(server);
    for (unsigned i = 0; i < 1000; i++)
        turn(fixture);
    assert_null(server->node.first_request); /* the write has not begun */
    for (unsigned i = 0; i < READS; i++) {
        await_answer(fixture, start);
        assert_string_equal(start, "$1048576");
    }
    await_answer(fixture, start);
    assert_string_equal(start, "+PONG");
    await_waiting(fixture, 1);
    refuse_writes(server);
    await_answer(fixture, start);
    assert_memory_equal(start, "-NOTDONE", 8);
    await_answer(fixture, start);
    assert_string_equal(start, "+PONG");
    free(value);
}

static void pending_writes_cause_backpressure(void **state)
{
    enum { WRITES = 50 };
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    char *value = make_value(VALUE), start[16];
    const char *words[] = {"SET", "k", value};
    for (unsigned i = 0; i < WRITES; i++)
        add_command(fixture, words, 3);
    unsigned answered = 0;
    while (answered < WRITES) {
        unsigned expected =
            CLIENT_BYTES_MAX / VALUE; /* The last of these writes exceeds the limit. */
        if (expected > WRITES - answered)
            expected = WRITES - answered;
        await_waiting(fixture, expected);
        for (unsigned i = 0; i < 200; i++)
            turn(fixture);
        assert_int_equal(count_state(server, REQUEST_WAITING), expected);
        refuse_writes(server);
        for (unsigned i = 0; i < expected; i++) {
            await_answer(fixture, start);
            assert_memory_equal(start, "-NOTDONE", 8);
        }
        answered += expected;
    }
    free(value);
}

static void responses_queued_behind_a_write_cause_backpressure(void **state)
{
    enum { ECHOES = 200, LENGTH = 1 << 18 };
    struct fixture *fixture = *state;
    char *value = make_value(LENGTH), start[16];
    const char *words[] = {"ECHO", value};
    add_line(fixture, "SET k v");
    for (unsigned i = 0; i < ECHOES; i++)
        add_command(fixture, words, 2);
    for (unsigned i = 0; i < 2000; i++)
        turn(fixture);
    assert_int_equal(count_state(&fixture->server, REQUEST_WAITING), 1);
    assert_compare(bytes_length(&fixture->to_go), >,
                   0); /* Of 50 MiB, only 16 MiB and the socket buffers are accepted. */
    refuse_writes(&fixture->server);
    await_answer(fixture, start);
    assert_memory_equal(start, "-NOTDONE", 8);
    for (unsigned i = 0; i < ECHOES; i++)
        assert_int_equal(await_answer(fixture, start), strlen("$262144\r\n") + LENGTH + 2);
    free(value);
}

/* The client disconnects while it has pending, ready and answered requests. */
static void a_disconnect_frees_the_clients_requests(void **state)
{
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    char *value = make_value(VALUE);
    set_value(server, value);
    for (unsigned i = 0; i < 64; i++)
        add_line(fixture, i % 2 ? "GET k" : "PING");
    await_waiting(fixture, 32);
    grant_reads(server);
    turn(fixture);
    for (unsigned i = 0; i < 64; i++)
        add_line(fixture, "GET k");
    await_waiting(fixture, 64);
    shutdown(fixture->fd, SHUT_RDWR);
    close(fixture->fd);
    fixture->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    uint64_t end = monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
    while (server->node.client_count > 0) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
    }
    grant_reads(server);
    requests_settle(&server->node);
    assert_null(server->node.first_request);
    assert_int_equal(server->node.free_count, server->node.slot_count);
    free(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_TEST(reads_are_answered_when_there_is_room),
        CLIENT_TEST(a_write_waits_for_earlier_reads),
        CLIENT_TEST(pending_writes_cause_backpressure),
        CLIENT_TEST(responses_queued_behind_a_write_cause_backpressure),
        CLIENT_TEST(a_disconnect_frees_the_clients_requests),
    };
    return cmocka_run_group_tests_name("examples/raftkv/client", tests, NULL, NULL);
}
