/* Tests transactions through a client connection. For commands that Redis also has, the expected
 * responses come from redis-server 7.0. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/examples/raftkv/server/client_fixture.h"

/* Applies writes and grants reads at once, as the leader of a one-node cluster would. */
static void serve(struct server *server)
{
    if (server->node.waiting_count == 0)
        return;
    grant_reads(server);
    for (struct request *request = server->node.first_request, *next; request; request = next) {
        next = request->next;
        if (request->kind != REQUEST_WRITE)
            continue;
        struct raft_entry entry = {.type = RAFT_ENTRY_COMMAND,
                                   .payload = raft_payload_hold(request->payload)};
        requests_apply(&server->node, server->node.applied_index + 1, &entry);
        raft_payload_release(entry.payload);
    }
    requests_settle(&server->node);
}

/* Expects these bytes in response to the commands sent so far. */
static void expect_bytes(struct fixture *fixture, const char *wanted)
{
    size_t length = strlen(wanted);
    uint64_t end = monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
    while (bytes_length(&fixture->got) < length) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
        serve(&fixture->server);
        read_some(fixture);
    }
    bytes_append(&fixture->got, "", 1);
    assert_string_equal((const char *)bytes_get(&fixture->got), wanted);
    bytes_consume(&fixture->got, length + 1);
}

/* Checks only the first line of the next response. */
static void expect_line(struct fixture *fixture, const char *wanted)
{
    char start[16];
    size_t length;
    uint64_t end = monotonic_now_ns() + TIMEOUT_S * NS_PER_S;
    while (!take_response(fixture, start, &length)) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
        serve(&fixture->server);
        read_some(fixture);
    }
    assert_string_equal(start, wanted);
}

struct line {
    const char *command, *answer;
};

static void talk(struct fixture *fixture, const struct line *lines, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add_line(fixture, lines[i].command);
        expect_bytes(fixture, lines[i].answer);
    }
}

#define TALK(fixture, lines) talk(fixture, lines, sizeof(lines) / sizeof((lines)[0]))

static void exec_returns_the_results_of_its_commands(void **state)
{
    static const struct line lines[] = {
        {"MULTI", "+OK\r\n"},
        {"EXEC", "*0\r\n"},
        {"SET a 1", "+OK\r\n"},
        {"MULTI", "+OK\r\n"},
        {"INCR a", "+QUEUED\r\n"},
        {"INCRBY a 1", "+QUEUED\r\n"},
        {"CAS a 3 x", "+QUEUED\r\n"},
        {"APPEND a y", "+QUEUED\r\n"},
        {"INCR a", "+QUEUED\r\n"},
        {"GET a", "+QUEUED\r\n"},
        {"GET b", "+QUEUED\r\n"},
        {"DEL a b", "+QUEUED\r\n"},
        {"EXEC", "*8\r\n:2\r\n:3\r\n:1\r\n:2\r\n-ERR value is not an integer or out of range\r\n"
                 "$2\r\nxy\r\n$-1\r\n:1\r\n"},
        {"GET a", "$-1\r\n"},
    };
    TALK(*state, lines);
}

static void a_changed_watched_key_aborts_exec(void **state)
{
    static const struct line lines[] = {
        {"SET a 1", "+OK\r\n"},
        {"WATCH a b", "+OK\r\n"},
        {"SET a 2", "+OK\r\n"},
        {"WATCH a", "+OK\r\n"}, /* The key keeps the version from its first WATCH. */
        {"MULTI", "+OK\r\n"},
        {"SET b 1", "+QUEUED\r\n"},
        {"EXEC", "*-1\r\n"},
        {"GET b", "$-1\r\n"},
        {"MULTI", "+OK\r\n"}, /* nothing is watched any more */
        {"EXEC", "*0\r\n"},
        {"WATCH a", "+OK\r\n"},
        {"SET a 3", "+OK\r\n"},
        {"DISCARD", "-ERR DISCARD without MULTI\r\n"}, /* The key stays watched. */
        {"MULTI", "+OK\r\n"},
        {"EXEC", "*-1\r\n"},
        {"WATCH a", "+OK\r\n"},
        {"SET a 4", "+OK\r\n"},
        {"UNWATCH", "+OK\r\n"},
        {"MULTI", "+OK\r\n"},
        {"GET a", "+QUEUED\r\n"},
        {"EXEC", "*1\r\n$1\r\n4\r\n"},
        {"WATCH a", "+OK\r\n"},
        {"SET a 5", "+OK\r\n"},
        {"MULTI", "+OK\r\n"},
        {"DISCARD", "+OK\r\n"},
        {"MULTI", "+OK\r\n"},
        {"EXEC", "*0\r\n"},
    };
    TALK(*state, lines);
}

/* The key is missing at both WATCH and EXEC, but the client has read a value in between. */
static void creating_and_deleting_a_watched_key_aborts_exec(void **state)
{
    static const struct line lines[] = {
        {"WATCH a", "+OK\r\n"}, {"SET a 5", "+OK\r\n"},     {"GET a", "$1\r\n5\r\n"},
        {"DEL a", ":1\r\n"},    {"MULTI", "+OK\r\n"},       {"SET a 6", "+QUEUED\r\n"},
        {"EXEC", "*-1\r\n"},    {"WATCH a", "+OK\r\n"},     {"DEL a b", ":0\r\n"},
        {"MULTI", "+OK\r\n"},   {"SET a 6", "+QUEUED\r\n"}, {"EXEC", "*1\r\n+OK\r\n"},
    };
    TALK(*state, lines);
}

static void transaction_errors_match_redis(void **state)
{
    static const struct line lines[] = {
        {"EXEC", "-ERR EXEC without MULTI\r\n"},
        {"WATCH", "-ERR wrong number of arguments for 'WATCH' command\r\n"},
        {"MULTI", "+OK\r\n"}, /* The next two errors do not abort the transaction. */
        {"MULTI", "-ERR MULTI calls can not be nested\r\n"},
        {"WATCH a", "-ERR WATCH inside MULTI is not allowed\r\n"},
        {"SET a 1", "+QUEUED\r\n"},
        {"EXEC", "*1\r\n+OK\r\n"},
        {"MULTI", "+OK\r\n"},
        {"SET a", "-ERR wrong number of arguments for this command\r\n"},
        {"SET a 2", "+QUEUED\r\n"},
        {"EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n"},
        {"EXEC", "-ERR EXEC without MULTI\r\n"},
        {"MULTI", "+OK\r\n"},
        {"DISCARD x", "-ERR wrong number of arguments for 'DISCARD' command\r\n"},
        {"EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n"},
        {"MULTI", "+OK\r\n"},
        {"SET a 3", "+QUEUED\r\n"},
        {"EXEC x", "-EXECABORT Transaction discarded because of: wrong number of arguments for "
                   "'exec' command\r\n"},
        {"GET a", "$1\r\n1\r\n"},
    };
    TALK(*state, lines);
}

static void non_data_commands_are_refused_after_multi(void **state)
{
    static const char *const others[] = {"INFO", "PING", "UNWATCH", "HELLO 3", "SHUTDOWN"};
    struct fixture *fixture = *state;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        char wanted[128];
        snprintf(wanted, sizeof(wanted),
                 "+OK\r\n-ERR '%.*s' can't be in a transaction: GET, SET, DEL, INCR, CAS and "
                 "APPEND can\r\n",
                 (int)strcspn(others[i], " "), others[i]);
        add_line(fixture, "MULTI");
        add_line(fixture, others[i]);
        expect_bytes(fixture, wanted);
        add_line(fixture, "SET a 1");
        add_line(fixture, "EXEC");
        expect_bytes(fixture, "+QUEUED\r\n-EXECABORT Transaction discarded because of previous "
                              "errors.\r\n");
    }
    add_line(fixture, "GET a");
    expect_bytes(fixture, "$-1\r\n");
}

static void reset_clears_the_transaction_but_hello_does_not(void **state)
{
    static const struct line lines[] = {
        {"MULTI", "+OK\r\n"},   {"RESET", "+RESET\r\n"},  {"EXEC", "-ERR EXEC without MULTI\r\n"},
        {"WATCH a", "+OK\r\n"}, {"SET a 1", "+OK\r\n"},   {"RESET", "+RESET\r\n"},
        {"MULTI", "+OK\r\n"},   {"GET a", "+QUEUED\r\n"}, {"EXEC", "*1\r\n$1\r\n1\r\n"},
        {"WATCH a", "+OK\r\n"}, {"SET a 2", "+OK\r\n"},
    };
    struct fixture *fixture = *state;
    char start[16];
    TALK(fixture, lines);
    add_line(fixture, "HELLO 2");
    await_answer(fixture, start);
    assert_string_equal(start, "*14");
    bytes_consume(&fixture->got, bytes_length(&fixture->got));
    add_line(fixture, "MULTI");
    add_line(fixture, "EXEC");
    expect_bytes(fixture, "+OK\r\n*-1\r\n");
}

static void exec_uses_resp3_nulls(void **state)
{
    static const struct line lines[] = {
        {"SET a $-1", "+OK\r\n"}, /* This value only looks like a null. */
        {"WATCH a", "+OK\r\n"},   {"MULTI", "+OK\r\n"},
        {"GET b", "+QUEUED\r\n"}, {"GET a", "+QUEUED\r\n"},
        {"GET b", "+QUEUED\r\n"}, {"EXEC", "*3\r\n_\r\n$3\r\n$-1\r\n_\r\n"},
        {"WATCH a", "+OK\r\n"},   {"SET a 2", "+OK\r\n"},
        {"MULTI", "+OK\r\n"},     {"EXEC", "_\r\n"},
    };
    struct fixture *fixture = *state;
    char start[16];
    add_line(fixture, "HELLO 3");
    await_answer(fixture, start);
    assert_string_equal(start, "%7");
    bytes_consume(&fixture->got, bytes_length(&fixture->got));
    TALK(fixture, lines);
}

/* WATCH sees the write before it, and EXEC waits for the read before it. */
static void a_pipeline_is_answered_in_order(void **state)
{
    static const char *const lines[] = {"SET a 1", "WATCH a", "GET a", "MULTI", "INCR a", "EXEC",
                                        "GET a",   "MULTI",   "GET a", "EXEC",  "ECHO e"};
    struct fixture *fixture = *state;
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
        add_line(fixture, lines[i]);
    expect_bytes(fixture, "+OK\r\n+OK\r\n$1\r\n1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n$1\r\n2\r\n"
                          "+OK\r\n+QUEUED\r\n*1\r\n$1\r\n2\r\n$1\r\ne\r\n");
}

/* --------------------------------------------------------------------------------- limits --- */

static void add_command_with(struct fixture *fixture, const char *name, const char *key,
                             const char *value)
{
    const char *words[] = {name, key, value};
    add_command(fixture, words, value ? 3 : 2);
}

static void commands_per_transaction_are_limited(void **state)
{
    struct fixture *fixture = *state;
    for (unsigned more = 0; more <= 1; more++) {
        char start[16], wanted[16];
        add_line(fixture, "MULTI");
        expect_bytes(fixture, "+OK\r\n");
        for (unsigned i = 0; i < RESP_ARGUMENTS_MAX; i++)
            add_line(fixture, "INCR n");
        for (unsigned i = 0; i < RESP_ARGUMENTS_MAX; i++) {
            await_answer(fixture, start);
            assert_string_equal(start, "+QUEUED");
        }
        if (more) {
            add_line(fixture, "INCR n");
            expect_bytes(fixture, "-ERR a transaction has at most 1024 commands\r\n");
            add_line(fixture, "INCR n");
            add_line(fixture, "EXEC");
            expect_bytes(fixture, "+QUEUED\r\n-EXECABORT Transaction discarded because of previous "
                                  "errors.\r\n");
            continue;
        }
        add_line(fixture, "EXEC");
        expect_line(fixture, "*1024");
        for (unsigned i = 1; i <= RESP_ARGUMENTS_MAX; i++) {
            snprintf(wanted, sizeof(wanted), ":%u", i);
            await_answer(fixture, start);
            assert_string_equal(start, wanted);
        }
    }
    add_line(fixture, "GET n");
    expect_bytes(fixture, "$4\r\n1024\r\n");
}

/* A client that never sends EXEC cannot use unbounded memory. */
static void transaction_size_is_limited(void **state)
{
    enum { VALUE = 1 << 20 };
    struct fixture *fixture = *state;
    char *value = make_value(VALUE);
    add_line(fixture, "MULTI");
    expect_bytes(fixture, "+OK\r\n");
    for (unsigned i = 0; i < 3; i++) {
        add_command_with(fixture, "SET", "k", value);
        expect_bytes(fixture, "+QUEUED\r\n");
    }
    add_command_with(fixture, "SET", "k", value);
    expect_bytes(fixture,
                 "-ERR a transaction has at most 4128768 bytes, watched keys included\r\n");
    add_line(fixture, "EXEC");
    expect_bytes(fixture, "-EXECABORT Transaction discarded because of previous errors.\r\n");
    free(value);
}

static void nothing_is_kept_for_a_transaction_that_is_refused(void **state)
{
    (void)state;
    static struct resp_command command = {
        .count = 2, .arguments = {{(const uint8_t *)"GET", 3}, {(const uint8_t *)"k", 1}}};
    struct transaction transaction = {.open = true};
    struct bytes reply = {0};
    const struct data_command *get = data_command_find(&command.arguments[0]);
    for (unsigned i = 0; i < 3 * RESP_ARGUMENTS_MAX; i++) {
        transaction_queue(&transaction, get, &command, &reply);
        assert_int_equal(transaction.broken, i >= RESP_ARGUMENTS_MAX);
        assert_int_equal(bytes_length(&transaction.commands) > 0, i < RESP_ARGUMENTS_MAX);
    }
    transaction_end(&transaction);
    bytes_free(&reply);
}

/* EXEC must fail after a refused WATCH, because it could miss a change to that key. */
static void watched_keys_have_a_limit(void **state)
{
    struct fixture *fixture = *state;
    char key[KV_KEY_MAX + 2];
    for (unsigned i = 0; i < RESP_ARGUMENTS_MAX; i++) {
        snprintf(key, sizeof(key), "key%u", i);
        add_command_with(fixture, "WATCH", key, NULL);
        expect_bytes(fixture, "+OK\r\n");
    }
    add_line(fixture, "WATCH key7 key8");
    expect_bytes(fixture, "+OK\r\n");
    add_line(fixture, "WATCH another");
    expect_bytes(fixture, "-ERR at most 1024 keys can be watched\r\n");
    for (unsigned round = 0; round < 2; round++) {
        add_line(fixture, "MULTI");
        add_line(fixture, "SET k v");
        add_line(fixture, "EXEC");
        expect_bytes(fixture, "+OK\r\n+QUEUED\r\n-EXECABORT Transaction discarded because of "
                              "previous errors.\r\n");
        memset(key, 'k', sizeof(key) - 1);
        key[sizeof(key) - 1] = '\0';
        add_command_with(fixture, "WATCH", key, NULL);
        expect_bytes(fixture, "-ERR key is too long (1024 bytes are allowed)\r\n");
    }
    add_line(fixture, "UNWATCH");
    add_line(fixture, "MULTI");
    add_line(fixture, "EXEC");
    expect_bytes(fixture, "+OK\r\n+OK\r\n*0\r\n");
}

/* The response to an EXEC is created when it is applied, so its space is reserved in advance. */
static void pipelined_transactions_wait_for_room(void **state)
{
    enum { VALUE = 1 << 20, READS = 5, EXECS = 12 };
    struct fixture *fixture = *state;
    char *value = make_value(VALUE);
    add_command_with(fixture, "SET", "k", value);
    expect_bytes(fixture, "+OK\r\n");
    for (unsigned i = 0; i < EXECS; i++) {
        add_line(fixture, "MULTI");
        for (unsigned read = 0; read < READS; read++)
            add_line(fixture, "GET k");
        add_line(fixture, "EXEC");
    }
    for (unsigned i = 0; i < 500; i++)
        turn(fixture);
    assert_int_equal(count_state(&fixture->server, REQUEST_WAITING),
                     /* The last one exceeds the limit. */
                     CLIENT_BYTES_MAX / KV_EXEC_REPLY_MAX + 1);
    for (unsigned i = 0; i < EXECS; i++) {
        expect_line(fixture, "+OK");
        for (unsigned read = 0; read < READS; read++)
            expect_line(fixture, "+QUEUED");
        expect_line(fixture, "*5");
        for (unsigned read = 0; read < READS - 1; read++)
            expect_line(fixture, "$1048576");
        expect_line(fixture, "-ERR the reply ");
    }
    free(value);
}

/* An EXEC fails with the same errors as a SET, and the failure ends the transaction. */
static void a_refused_exec_ends_the_transaction(void **state)
{
    struct fixture *fixture = *state;
    char start[16];
    add_line(fixture, "WATCH a");
    add_line(fixture, "MULTI");
    add_line(fixture, "GET a");
    add_line(fixture, "EXEC");
    await_waiting(fixture, 1);
    assert_int_equal(fixture->server.node.first_request->kind, REQUEST_WRITE);
    refuse_writes(&fixture->server);
    for (unsigned i = 0; i < 4; i++)
        await_answer(fixture, start);
    assert_memory_equal(start, "-NOTDONE", 8);
    add_line(fixture, "EXEC");
    expect_bytes(fixture, "-ERR EXEC without MULTI\r\n");
}

/* ---- sessions -------------------------------------------------------------------------------- */

static void a_session_runs_writes_and_transactions_once(void **state)
{
    static const struct line lines[] = {
        {"once 1 1 incr n", ":1\r\n"},
        {"ONCE 1 1 INCR n", ":1\r\n"},
        {"ONCE 1 1 DEL n", "-ERR write 1 of this session was a different command: give each new "
                           "write a higher sequence number\r\n"},
        {"WATCH n\r\nMULTI\r\nINCR n", "+OK\r\n+OK\r\n+QUEUED\r\n"},
        {"ONCE 1 2 EXEC", "*1\r\n:2\r\n"},
        {"MULTI\r\nINCR n", "+OK\r\n+QUEUED\r\n"},
        {"ONCE 1 2 EXEC", "*1\r\n:2\r\n"},
        {"GET n\r\nONCE 1 3 INCR n", "$1\r\n2\r\n:3\r\n"},
        {"SESSION CLOSE 1", ":1\r\n"},
        {"SESSION CLOSE 1", ":0\r\n"},
        {"ONCE 1 4 INCR n", "-NOSESSION session 1 has expired or never existed: this attempt had "
                            "no effect; continue with SESSION OPEN\r\n"},
        {"GET n", "$1\r\n3\r\n"},
    };
    struct fixture *fixture = *state;
    add_line(fixture, "SESSION OPEN");
    expect_line(fixture, "-NOTDONE sessio"); /* No membership entry is committed. */
    struct bytes body = request_begin_body();
    sessions_encode_command(&body, SESSIONS_OPEN, 0, 0);
    request_create(&fixture->server.node, NULL, REQUEST_WRITE, &body);
    serve(&fixture->server);
    talk(fixture, lines, sizeof(lines) / sizeof(lines[0]));
}

static void invalid_session_commands_are_refused(void **state)
{
    static const char numbers[] =
        "-ERR syntax error: use ONCE id sequence command, with two positive integers\r\n";
    static const char writes[] =
        "-ERR ONCE works only with SET, DEL, INCR, INCRBY, CAS, APPEND and EXEC\r\n";
    static const char usage[] = "-ERR syntax error: use SESSION OPEN or SESSION CLOSE id\r\n";
    static const struct line lines[] = {
        {"SESSION", usage},
        {"SESSION CLOSE x", usage},
        {"ONCE 1 1", numbers},
        {"ONCE 1 0 INCR n", numbers},
        {"ONCE -1 1 INCR n", numbers},
        {"ONCE 1 18446744073709551617 INCR n", numbers},
        {"ONCE 1 1 GET n", writes},
        {"ONCE 1 1 ONCE 1 1 INCR n", writes},
        {"ONCE 1 1 INCR", "-ERR wrong number of arguments for this command\r\n"},
        {"ONCE 1 1 EXEC", "-ERR EXEC without MULTI\r\n"},
        {"MULTI", "+OK\r\n"},
        {"ONCE 1 1 INCR n",
         "-ERR ONCE can't be queued: end the transaction with ONCE id sequence EXEC\r\n"},
        {"ONCE 1 1 EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n"},
    };
    talk(*state, lines, sizeof(lines) / sizeof(lines[0]));
}

/* The node may learn the index of a forwarded write before or after it gets the snapshot. */
static void a_write_covered_by_a_snapshot_has_an_unknown_outcome(void **state)
{
    struct fixture *fixture = *state;
    struct node *node = &fixture->server.node;
    add_line(fixture, "INCR a\r\nINCR b\r\nINCR c");
    await_waiting(fixture, 3);
    submit_all(&fixture->server);
    struct request *request = node->first_request;
    for (uint64_t index = 4; index <= 6; index++, request = request->next) {
        if (index == 5)
            requests_note_snapshot(node, 5);
        requests_note_proposal(node, &(struct raft_proposal){.request = request->id,
                                                             .result = RAFT_PROPOSAL_APPENDED,
                                                             .index = index});
    }
    requests_apply(node, 6, &(struct raft_entry){.type = RAFT_ENTRY_NOOP});
    expect_line(fixture, "-UNKNOWN the wr");
    expect_line(fixture, "-UNKNOWN the wr");
    expect_line(fixture, "-NOTDONE anothe");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_TEST(exec_returns_the_results_of_its_commands),
        CLIENT_TEST(a_changed_watched_key_aborts_exec),
        CLIENT_TEST(creating_and_deleting_a_watched_key_aborts_exec),
        CLIENT_TEST(transaction_errors_match_redis),
        CLIENT_TEST(non_data_commands_are_refused_after_multi),
        CLIENT_TEST(reset_clears_the_transaction_but_hello_does_not),
        CLIENT_TEST(exec_uses_resp3_nulls),
        CLIENT_TEST(a_pipeline_is_answered_in_order),
        CLIENT_TEST(commands_per_transaction_are_limited),
        CLIENT_TEST(transaction_size_is_limited),
        cmocka_unit_test(nothing_is_kept_for_a_transaction_that_is_refused),
        CLIENT_TEST(watched_keys_have_a_limit),
        CLIENT_TEST(pipelined_transactions_wait_for_room),
        CLIENT_TEST(a_refused_exec_ends_the_transaction),
        CLIENT_TEST(a_session_runs_writes_and_transactions_once),
        CLIENT_TEST(invalid_session_commands_are_refused),
        CLIENT_TEST(a_write_covered_by_a_snapshot_has_an_unknown_outcome),
    };
    return cmocka_run_group_tests_name("examples/raftkv/transaction", tests, NULL, NULL);
}
