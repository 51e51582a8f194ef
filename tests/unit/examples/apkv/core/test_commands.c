#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "examples/apkv/core/item.h"
#include "examples/apkv/core/replica_state.h"
#include "proxy/base/text.h"
#include "tests/unit/examples/apkv/core/cluster.h"

static struct cluster cluster;

static int end_cluster(void **state)
{
    (void)state;
    cluster_end(&cluster);
    return 0;
}

/* Runs a command on one node and checks its response. */
static void expect(unsigned node, const char *line, const char *answer)
{
    const char *got = cluster_run(&cluster, node, line);
    if (strcmp(got, answer) != 0)
        fail_msg("%s: %s, expected %s", line, got, answer);
}

static void expect_all(const char *line, const char *answer)
{
    for (unsigned i = 0; i < cluster.count; i++)
        expect(i, line, answer);
}

static void responses_match_redis(void **state)
{
    (void)state;
    static const char *const lines[][2] = {
        {"GET k", "$-1"},
        {"SET k v", "+OK"},
        {"GET k", "$1 v"},
        {"SET k \"\"", "+OK"},
        {"GET k", "$0 "},
        {"EXISTS k k none", ":2"},
        {"TYPE k", "+string"},
        {"DEL k none", ":1"},
        {"GET k", "$-1"},
        {"TYPE k", "+none"},
        {"INCR n", ":1"},
        {"INCRBY n 10", ":11"},
        {"DECR n", ":10"},
        {"DECRBY n 15", ":-5"},
        {"GET n", "$2 -5"},
        {"SET n 41", "+OK"},
        {"INCR n", ":42"},
        {"GET n", "$2 42"},
        {"DEL n", ":1"},
        {"INCRBY n 0", ":0"},
        {"GET n", "$1 0"},
        {"SADD s a b a", ":2"},
        {"SADD s a", ":0"},
        {"SCARD s", ":2"},
        {"SISMEMBER s a", ":1"},
        {"SREM s a c", ":1"},
        {"SISMEMBER s a", ":0"},
        {"SMEMBERS s", "*1 $1 b"},
        {"TYPE s", "+set"},
        {"SREM s b", ":1"},
        {"EXISTS s", ":0"},
        {"SMEMBERS s", "*0"},
        {"HSET h f 1 g x", ":2"},
        {"HSET h f 2", ":0"},
        {"HINCRBY h f 3", ":5"},
        {"HGET h f", "$1 5"},
        {"HGET h none", "$-1"},
        {"HLEN h", ":2"},
        {"HDEL h g none", ":1"},
        {"HGETALL h", "*2 $1 f $1 5"},
        {"TYPE h", "+hash"},
        {"DBSIZE", ":2"},
        {"SET h v", "+OK"},
        {"HGETALL h", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
        {"TYPE h", "+string"},
    };
    cluster_start(&cluster, 1, REPLICA_CLOCK_HYBRID);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
        expect(0, lines[i][0], lines[i][1]);
}

static void invalid_commands_get_error_responses(void **state)
{
    (void)state;
    static const char *const lines[][2] = {
        {"GET", "wrong number of arguments for 'GET'"},
        {"SET k v EX 10", "SET options are not supported"},
        {"HSET h f", "wrong number of arguments"},
        {"HSET h f 1 g", "wrong number of arguments"},
        {"INCRBY n x", "not an integer"},
        {"INCRBY n 1.5", "not an integer"},
        {"INCRBY n 9223372036854775808", "not an integer"},
        {"DECRBY n -9223372036854775808", "would overflow"},
        {"INCR text", "not an integer"},
        {"HINCRBY h f +1", "not an integer"},
        {"INCR most", "would overflow"},
        {"DECRBY least 1", "would overflow"},
        {"SADD text a", "WRONGTYPE"},
        {"INCR set", "WRONGTYPE"},
        {"GET set", "WRONGTYPE"},
        {"SMEMBERS text", "WRONGTYPE"},
    };
    cluster_start(&cluster, 1, REPLICA_CLOCK_HYBRID);
    expect(0, "SET text abc", "+OK");
    expect(0, "SADD set a", ":1");
    expect(0, "SET most 9223372036854775807", "+OK");
    expect(0, "SET least -9223372036854775808", "+OK");
    uint64_t digest = replica_get_status(cluster.replicas[0], cluster.now_ns).digest;
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const char *answer = cluster_run(&cluster, 0, lines[i][0]);
        if (answer[0] != '-' || !strstr(answer, lines[i][1]))
            fail_msg("%s: %s", lines[i][0], answer);
    }
    assert_int_equal(replica_get_status(cluster.replicas[0], cluster.now_ns).digest, digest);
}

static void overlong_keys_members_and_fields_are_refused(void **state)
{
    (void)state;
    static struct resp_command command;
    static uint8_t name[ITEM_KEY_MAX + 1];
    static const char *const lines[][3] = {{"GET", NULL}, {"SADD", "s", NULL}, {"HSET", "h", NULL}};
    cluster_start(&cluster, 1, REPLICA_CLOCK_HYBRID);
    for (size_t i = 0; i < 3; i++) {
        struct bytes reply = {0};
        command.count = 0;
        for (const char *const *word = lines[i]; *word; word++)
            command.arguments[command.count++] =
                (struct resp_argument){(const uint8_t *)*word, strlen(*word)};
        command.arguments[command.count++] = (struct resp_argument){name, sizeof(name)};
        if (i == 2)
            command.arguments[command.count++] = (struct resp_argument){name, 1};
        assert_true(replica_execute(cluster.replicas[0], &command, 2,
                                    (struct replica_time){.wall_ns = 1}, &reply,
                                    &cluster.outputs[0]));
        assert_memory_equal(bytes_get(&reply), "-ERR keys, members and fields have at most 1024",
                            47);
        bytes_free(&reply);
    }
}

static void a_full_node_refuses_writes_that_add_data(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    expect(0, "SADD s a", ":1");
    expect(1, "SET k v", "+OK");
    cluster.replicas[0]->table.bytes = REPLICA_BYTES_MAX;
    static const char *const refused[] = {"SET k w", "INCR n", "SADD s b", "HSET h f 1",
                                          "HINCRBY h f 1"};
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        assert_memory_equal(cluster_run(&cluster, 0, refused[i]), "-OOM this node is full", 22);
    cluster_settle(&cluster);
    expect(0, "GET k", "$1 v"); /* A full node still merges a peer's write. */
    expect(0, "SREM s a", ":1");
    expect(0, "DEL k", ":1");
}

static void run_with_value(const char *const words[2], uint8_t *value, size_t length,
                           struct bytes *reply)
{
    static struct resp_command command;
    command.count = 0;
    for (size_t i = 0; i < 2; i++)
        command.arguments[command.count++] =
            (struct resp_argument){(const uint8_t *)words[i], strlen(words[i])};
    command.arguments[command.count++] = (struct resp_argument){value, length};
    command.arguments[command.count++] = (struct resp_argument){value, ITEM_VALUE_MAX};
    bytes_consume(reply, bytes_length(reply));
    assert_true(replica_execute(cluster.replicas[0], &command, 2,
                                (struct replica_time){.wall_ns = 1}, reply, &cluster.outputs[0]));
    replica_output_clear(&cluster.outputs[0]);
}

static void response_size_is_limited(void **state)
{
    (void)state;
    static const char *const words[] = {"HSET", "h"};
    struct bytes reply = {0};
    uint8_t *value = memory_allocate_zeroed(1, ITEM_VALUE_MAX);
    cluster_start(&cluster, 1, REPLICA_CLOCK_HYBRID);
    for (size_t length = 0; length < REPLICA_RESPONSE_MAX / ITEM_VALUE_MAX; length++) {
        run_with_value(words, value, length, &reply);
        assert_memory_equal(bytes_get(&reply), ":1", 2);
    }
    assert_memory_equal(cluster_run(&cluster, 0, "HGETALL h"), "-ERR the reply would have 671", 29);
    expect(0, "HLEN h", ":64");
    bytes_free(&reply);
    free(value);
}

static void increments_of_both_sides_add_up(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    expect(0, "SET n 10", "+OK");
    cluster_settle(&cluster);
    expect(0, "INCRBY n 5", ":15");
    expect(1, "DECRBY n 2", ":8");
    expect(1, "HINCRBY cart apple 1", ":1");
    expect(0, "HINCRBY cart apple 2", ":2");
    cluster_settle(&cluster);
    expect_all("GET n", "$2 13");
    expect_all("HGET cart apple", "$1 3");
}

static void an_addition_that_the_remover_had_not_seen_survives(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    expect(0, "SADD cart milk bread", ":2");
    cluster_settle(&cluster);
    expect(0, "SREM cart milk bread", ":2");
    expect(1, "SADD cart milk", ":0"); /* The member exists, but the addition is recorded. */
    cluster_settle(&cluster);
    expect_all("SMEMBERS cart", "*1 $4 milk");
    expect(1, "SREM cart milk", ":1");
    cluster_settle(&cluster);
    expect_all("SMEMBERS cart", "*0");
}

static void deletion_keeps_concurrent_updates(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    expect(0, "INCRBY n 5", ":5");
    expect(0, "SADD s a", ":1");
    cluster_settle(&cluster);
    expect(0, "DEL n s", ":2");
    expect(1, "INCR n", ":6");
    expect(1, "SADD s b", ":1");
    cluster_settle(&cluster);
    expect_all("GET n", "$1 1");
    expect_all("SMEMBERS s", "*1 $1 b");
    expect(1, "SET n 7", "+OK");
    cluster_settle(&cluster);
    expect_all("GET n", "$1 7");
}

static void a_key_of_two_types_has_both_until_it_is_deleted(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    expect(0, "SET k v", "+OK");
    expect(1, "SADD k a", ":1");
    cluster.cut = true;
    while (cluster_turn(&cluster))
        continue;
    cluster.cut = false;
    cluster_settle(&cluster);
    expect_all("GET k", "$1 v");
    expect_all("SMEMBERS k", "*1 $1 a");
    expect_all("DBSIZE", ":1");
    expect(0, "DEL k", ":1");
    cluster_settle(&cluster);
    expect_all("EXISTS k", ":0");
}

/* The second write causally follows the first, on a node whose clock is an hour behind. */
static void write_after_reading(enum replica_clock clock)
{
    cluster_start(&cluster, 2, clock);
    cluster.skew_ns[1] = -INT64_C(3600000000000);
    expect(0, "SET k first", "+OK");
    cluster_settle(&cluster);
    expect(1, "GET k", "$5 first");
    expect(1, "SET k second", "+OK");
    cluster_settle(&cluster);
}

static void a_later_write_wins_despite_clock_skew(void **state)
{
    (void)state;
    write_after_reading(REPLICA_CLOCK_HYBRID);
    expect_all("GET k", "$6 second");
}

static void a_vector_clock_ignores_clock_skew(void **state)
{
    (void)state;
    write_after_reading(REPLICA_CLOCK_VECTOR);
    expect_all("GET k", "$6 second");
    expect_all("GET apkv:clock", "$1 2"); /* The clock has counted both writes. */
}

/* Adds three members in causal order. The second is added on a node whose clock is behind. */
static void add_in_turn(enum replica_clock clock)
{
    cluster_start(&cluster, 2, clock);
    cluster.skew_ns[1] = -2000000;
    expect(0, "SADD ledger z", ":1");
    cluster_settle(&cluster);
    cluster.now_ns = 1 + cluster.now_ns / 2; /* Undo the time that settling took. */
    expect(1, "SADD ledger y", ":1");
    cluster_settle(&cluster);
    expect(0, "SADD ledger x", ":1");
    cluster_settle(&cluster);
}

static void members_are_listed_in_order_of_addition(void **state)
{
    (void)state;
    add_in_turn(REPLICA_CLOCK_HYBRID);
    expect_all("SMEMBERS ledger", "*3 $1 z $1 y $1 x");
    expect(1, "SADD ledger z", ":0"); /* Adding a member again moves it to the end. */
    cluster_settle(&cluster);
    expect_all("SMEMBERS ledger", "*3 $1 y $1 x $1 z");
}

static void wall_clock_skew_loses_an_acknowledged_write(void **state)
{
    (void)state;
    write_after_reading(REPLICA_CLOCK_WALL);
    expect_all("GET k", "$5 first");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(responses_match_redis, end_cluster),
        cmocka_unit_test_teardown(invalid_commands_get_error_responses, end_cluster),
        cmocka_unit_test_teardown(overlong_keys_members_and_fields_are_refused, end_cluster),
        cmocka_unit_test_teardown(a_full_node_refuses_writes_that_add_data, end_cluster),
        cmocka_unit_test_teardown(response_size_is_limited, end_cluster),
        cmocka_unit_test_teardown(increments_of_both_sides_add_up, end_cluster),
        cmocka_unit_test_teardown(an_addition_that_the_remover_had_not_seen_survives, end_cluster),
        cmocka_unit_test_teardown(deletion_keeps_concurrent_updates, end_cluster),
        cmocka_unit_test_teardown(a_key_of_two_types_has_both_until_it_is_deleted, end_cluster),
        cmocka_unit_test_teardown(a_later_write_wins_despite_clock_skew, end_cluster),
        cmocka_unit_test_teardown(a_vector_clock_ignores_clock_skew, end_cluster),
        cmocka_unit_test_teardown(members_are_listed_in_order_of_addition, end_cluster),
        cmocka_unit_test_teardown(wall_clock_skew_loses_an_acknowledged_write, end_cluster),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/commands", tests, NULL, NULL);
}
