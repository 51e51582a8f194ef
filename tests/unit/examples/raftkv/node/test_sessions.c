/* These tests apply log entries to the session table, and carry it through a snapshot. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/core/raft.h"
#include "examples/raftkv/node/sessions.h"
#include "proxy/base/text.h"

struct machine {
    struct sessions sessions;
    struct kv *kv;
    uint32_t bugs;
    uint64_t index;
    struct bytes reply;
};

static int set_up(void **state)
{
    struct machine *machine = memory_allocate_zeroed(1, sizeof(*machine));
    machine->kv = kv_create();
    *state = machine;
    return 0;
}

static int tear_down(void **state)
{
    struct machine *machine = *state;
    sessions_clear(&machine->sessions);
    kv_destroy(machine->kv);
    bytes_free(&machine->reply);
    free(machine);
    return 0;
}

/* Applies and frees the command, and returns the reply. */
static const char *apply(struct machine *machine, struct bytes *command)
{
    bytes_consume(&machine->reply, bytes_length(&machine->reply));
    sessions_apply(&machine->sessions, machine->kv, machine->bugs, ++machine->index,
                   (struct resp_argument){bytes_get(command), bytes_length(command)},
                   &machine->reply);
    bytes_free(command);
    bytes_append(&machine->reply, "", 1);
    return (const char *)bytes_get(&machine->reply);
}

static uint64_t open_session(struct machine *machine)
{
    struct bytes command = {0};
    sessions_encode_command(&command, SESSIONS_OPEN, 0, 0);
    uint64_t id = strtoull(apply(machine, &command) + 1, NULL, 10);
    assert_int_equal(id, machine->index);
    return id;
}

static const char *write_once(struct machine *machine, uint64_t id, uint64_t sequence,
                              enum kv_operation operation, const struct resp_argument *arguments,
                              size_t count)
{
    struct bytes command = {0};
    sessions_encode_command(&command, SESSIONS_ONCE, id, sequence);
    kv_encode(&command, operation, arguments, count);
    return apply(machine, &command);
}

static const char *increment(struct machine *machine, uint64_t id, uint64_t sequence)
{
    const struct resp_argument key = {(const uint8_t *)"n", 1};
    return write_once(machine, id, sequence, KV_INCR, &key, 1);
}

static void expect_error(const char *reply, const char *start)
{
    assert_memory_equal(reply, start, strlen(start));
}

static void take_snapshot_and_load_it(struct machine *machine)
{
    struct bytes snapshot = {0};
    sessions_encode(&machine->sessions, machine->bugs, &snapshot);
    assert_true(sessions_decode(&machine->sessions, bytes_get(&snapshot), bytes_length(&snapshot)));
    bytes_free(&snapshot);
}

static void a_retry_gets_the_stored_reply(void **state)
{
    struct machine *machine = *state;
    uint64_t first = open_session(machine), second = open_session(machine);
    assert_string_equal(increment(machine, first, 1), ":1\r\n");
    assert_string_equal(increment(machine, second, 1), ":2\r\n");
    assert_string_equal(increment(machine, first, 1), ":1\r\n");
    assert_string_equal(increment(machine, first, 2), ":3\r\n");
}

static void a_delayed_write_is_refused_even_if_it_was_never_applied(void **state)
{
    struct machine *machine = *state;
    uint64_t id = open_session(machine);
    assert_string_equal(increment(machine, id, 1), ":1\r\n");
    assert_string_equal(increment(machine, id, 3), ":2\r\n");
    expect_error(increment(machine, id, 1), "-OUTDATED ");
    expect_error(increment(machine, id, 2), "-OUTDATED ");
    assert_string_equal(increment(machine, id, 4), ":3\r\n");
}

static void the_least_recently_used_session_expires_also_after_a_snapshot(void **state)
{
    struct machine *machine = *state;
    for (unsigned i = 0; i < SESSIONS_MAX; i++)
        open_session(machine);
    assert_string_equal(increment(machine, 1, 1), ":1\r\n");
    take_snapshot_and_load_it(machine);
    uint64_t newest = open_session(machine);
    assert_int_equal(machine->sessions.count, SESSIONS_MAX);
    expect_error(increment(machine, 2, 1), "-NOSESSION ");
    assert_string_equal(increment(machine, 1, 1), ":1\r\n");
    assert_string_equal(increment(machine, 3, 1), ":2\r\n");
    assert_string_equal(increment(machine, newest, 1), ":3\r\n");
}

static void large_replies_evict_only_sessions_with_large_replies(void **state)
{
    enum { FITTING = SESSIONS_LARGE_BYTES / KV_VALUE_MAX - 1 };
    struct machine *machine = *state;
    uint64_t small = open_session(machine), ids[FITTING + 1];
    uint8_t *value = memory_allocate_zeroed(1, KV_VALUE_MAX);
    const struct resp_argument pair[] = {{(const uint8_t *)"k", 1}, {value, KV_VALUE_MAX}};
    struct bytes get = {0};
    assert_string_equal(write_once(machine, small, 1, KV_SET, pair, 2), "+OK\r\n");
    kv_encode(&get, KV_GET, pair, 1);
    const struct resp_argument transaction[] = {{value, 0}, {bytes_get(&get), bytes_length(&get)}};
    for (unsigned i = 0; i <= FITTING; i++) {
        ids[i] = open_session(machine);
        write_once(machine, ids[i], 1, KV_EXEC, transaction, 2);
        assert_compare(machine->sessions.large_bytes, <=, SESSIONS_LARGE_BYTES);
    }
    take_snapshot_and_load_it(machine);
    expect_error(write_once(machine, ids[0], 1, KV_EXEC, transaction, 2), "-NOSESSION ");
    write_once(machine, ids[1], 1, KV_EXEC, transaction, 2);
    assert_compare(bytes_length(&machine->reply), >, KV_VALUE_MAX);
    assert_string_equal(increment(machine, small, 2), ":1\r\n");
    for (unsigned i = 1; i <= FITTING; i++)
        increment(machine, ids[i], 2);
    assert_int_equal(machine->sessions.large_bytes, 0);
    bytes_free(&get);
    free(value);
}

static void an_invalid_snapshot_is_refused(void **state)
{
    struct machine *machine = *state;
    struct bytes snapshot = {0};
    increment(machine, open_session(machine), 1);
    sessions_encode(&machine->sessions, 0, &snapshot);
    size_t length = bytes_length(&snapshot);
    sessions_encode(&machine->sessions, 0, &snapshot); /* This repeats the ID. */
    for (size_t cut = 0; cut <= 2 * length; cut++) {
        assert_int_equal(sessions_decode(&machine->sessions, bytes_get(&snapshot), cut),
                         cut == 0 || cut == length);
        assert_int_equal(machine->sessions.count, cut == length);
    }
    bytes_free(&snapshot);
}

static void the_planted_bugs_repeat_a_write_and_lose_a_session(void **state)
{
    struct machine *machine = *state;
    uint64_t id = open_session(machine);
    machine->bugs = raft_bug_by_name("retry-applied-twice");
    assert_string_equal(increment(machine, id, 1), ":1\r\n");
    assert_string_equal(increment(machine, id, 1), ":2\r\n");
    machine->bugs = raft_bug_by_name("snapshot-without-sessions");
    take_snapshot_and_load_it(machine);
    expect_error(increment(machine, id, 1), "-NOSESSION ");
}

#define SESSIONS_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SESSIONS_TEST(a_retry_gets_the_stored_reply),
        SESSIONS_TEST(a_delayed_write_is_refused_even_if_it_was_never_applied),
        SESSIONS_TEST(the_least_recently_used_session_expires_also_after_a_snapshot),
        SESSIONS_TEST(large_replies_evict_only_sessions_with_large_replies),
        SESSIONS_TEST(an_invalid_snapshot_is_refused),
        SESSIONS_TEST(the_planted_bugs_repeat_a_write_and_lose_a_session),
    };
    return cmocka_run_group_tests_name("examples/raftkv/sessions", tests, NULL, NULL);
}
