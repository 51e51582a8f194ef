/* Tests that anti-entropy makes replicas converge, and how much traffic it needs. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "examples/apkv/core/item.h"
#include "proxy/base/text.h"
#include "tests/unit/examples/apkv/core/cluster.h"

static struct cluster cluster;

static int end_cluster(void **state)
{
    (void)state;
    cluster_end(&cluster);
    return 0;
}

static struct replica_status status_of(unsigned i)
{
    return replica_get_status(cluster.replicas[i], cluster.now_ns);
}

static void expect_converged(void)
{
    for (unsigned i = 0; i < cluster.count; i++) {
        struct replica_status status = status_of(i);
        assert_int_equal(status.digest, status_of(0).digest);
        assert_int_equal(status.reached, cluster.count - 1);
        assert_int_equal(status.equal, cluster.count - 1);
        for (unsigned range = 0; range < REPLICA_RANGES; range++)
            assert_compare(status.agreed_since_ns[range], >, 0);
    }
}

/* Writes `count` keys to one node while all messages are dropped. */
static void write_alone(unsigned node, unsigned first, unsigned count)
{
    char line[64];
    cluster.cut = true;
    for (unsigned i = first; i < first + count; i++) {
        snprintf(line, sizeof(line), "SET key%u value%u", i, i);
        assert_string_equal(cluster_run(&cluster, node, line), "+OK");
    }
    cluster_turn(&cluster);
    cluster.cut = false;
}

static void only_differing_cells_are_sent(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    write_alone(0, 0, 20000);
    cluster_settle(&cluster);
    expect_converged();
    uint64_t whole = cluster.bytes;
    assert_compare(whole, >, 20000 * 40);

    cluster.bytes = 0;
    write_alone(0, 100, 10);
    write_alone(1, 30000, 10);
    cluster_settle(&cluster);
    expect_converged();
    assert_int_equal(status_of(1).keys, 20010);
    assert_compare(cluster.bytes, <, 40000);
    assert_int_equal(status_of(0).repaired, 10);

    cluster.bytes = 0;
    cluster_settle(&cluster);
    assert_int_equal(cluster.bytes, 4 * 2 * 9); /* Each round sends one digest in each direction. */
}

/* The values do not fit into one message, so the rest must be requested again. */
static void large_values_are_fetched_in_separate_messages(void **state)
{
    (void)state;
    static struct resp_command command = {.count = 3};
    enum { VALUES = 8 };
    uint8_t *value = memory_allocate_zeroed(1, ITEM_VALUE_MAX);
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    cluster.cut = true;
    for (unsigned i = 0; i < VALUES; i++) {
        uint8_t key = (uint8_t)i;
        struct bytes reply = {0};
        command.arguments[0] = (struct resp_argument){(const uint8_t *)"SET", 3};
        command.arguments[1] = (struct resp_argument){&key, 1};
        command.arguments[2] = (struct resp_argument){value, ITEM_VALUE_MAX};
        replica_execute(cluster.replicas[0], &command, 2, (struct replica_time){1, 1}, &reply,
                        &cluster.outputs[0]);
        assert_memory_equal(bytes_get(&reply), "+OK", 3);
        bytes_free(&reply);
    }
    cluster_turn(&cluster);
    cluster.cut = false;
    cluster_settle(&cluster);
    expect_converged();
    assert_compare(cluster.largest, <, ITEM_VALUE_MAX + 1000);
    assert_int_equal(status_of(1).repaired, VALUES);
    free(value);
}

static void large_differences_are_sent_in_bounded_messages(void **state)
{
    (void)state;
    cluster_start(&cluster, 3, REPLICA_CLOCK_HYBRID);
    write_alone(0, 0, 30000);
    write_alone(1, 30000, 30000);
    cluster_settle(&cluster);
    cluster_settle(&cluster);
    expect_converged();
    assert_int_equal(status_of(2).keys, 60000);
    assert_compare(cluster.largest, <, REPLICA_MESSAGE_MAX);
}

static void a_silent_peer_counts_as_unreachable(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    cluster_settle(&cluster);
    expect_converged();
    write_alone(0, 0, 1);
    cluster.cut = true;
    cluster.now_ns += CLUSTER_GOSSIP_NS;
    cluster_turn(&cluster);
    assert_int_equal(status_of(0).peers[0], REPLICA_DIFFERS);
    unsigned disagree = 0;
    for (unsigned range = 0; range < REPLICA_RANGES; range++)
        disagree += status_of(0).agreed_since_ns[range] == 0;
    assert_int_equal(disagree, 1);
    cluster_settle(&cluster);
    assert_int_equal(status_of(0).peers[0], REPLICA_SILENT);
    assert_int_equal(status_of(0).reached, 0);
}

/* A request without a response is repeated after a timeout, or at once on a new connection. */
static void a_lost_request_is_repeated(void **state)
{
    (void)state;
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    write_alone(0, 0, 3);
    cluster.now_ns += CLUSTER_GOSSIP_NS;
    cluster_turn(&cluster); /* The digests arrive. */
    cluster.cut = true;
    cluster_turn(&cluster); /* The requests are lost. */
    cluster.cut = false;
    cluster_settle(&cluster);
    assert_int_equal(status_of(1).keys, 0);
    replica_meet(cluster.replicas[0], 0);
    replica_meet(cluster.replicas[1], 0);
    while (cluster_turn(&cluster))
        continue;
    assert_int_equal(status_of(1).keys, 3);

    write_alone(0, 3, 3);
    cluster.now_ns += CLUSTER_GOSSIP_NS;
    cluster_turn(&cluster);
    cluster.cut = true;
    cluster_turn(&cluster);
    cluster.cut = false;
    cluster_settle(&cluster);
    cluster_settle(&cluster);
    cluster_settle(&cluster);
    assert_int_equal(status_of(1).keys, 6);
}

static void malformed_messages_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t length;
        const char *problem;
    } messages[] = {
        {"", 0, "type is unknown"},
        {"\0", 1, "type is unknown"},
        {"\7", 1, "type is unknown"},
        {"\1abc", 4, "digest"},
        {"\2abc", 4, "item"},
        {"\3\0\0\0", 4, "request"},
        {"\3\0\0\0\0\0\0\0", 8, "request"},
        {"\3\0\0\0\0\0\0\0\4", 9, "an invalid range"},
        {"\3\0\0\0\0\20\0\0\1", 9, "an invalid range"},
        {"\4\0", 2, "response"},
        {"\5\0\0\0\0\0", 6, "list"},
        {"\5\0\0\0\0\0\0\1\0\0\0", 11, "longer than its message"},
        {"\6\0\0\0\0", 5, "response"},
        {"\6\0\0\0\0\1x", 7, "item"},
    };
    cluster_start(&cluster, 2, REPLICA_CLOCK_HYBRID);
    cluster_run(&cluster, 0, "SET k v");
    uint64_t digest = status_of(0).digest;
    for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++) {
        const char *problem =
            replica_receive(cluster.replicas[0], 0, (const uint8_t *)messages[i].bytes,
                            messages[i].length, cluster.now_ns, &cluster.outputs[0]);
        if (!problem || !strstr(problem, messages[i].problem))
            fail_msg("message %zu: %s", i, problem ? problem : "taken");
        assert_int_equal(cluster.outputs[0].message_count, 0); /* No response is sent. */
    }
    assert_int_equal(status_of(0).digest, digest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(only_differing_cells_are_sent, end_cluster),
        cmocka_unit_test_teardown(large_values_are_fetched_in_separate_messages, end_cluster),
        cmocka_unit_test_teardown(large_differences_are_sent_in_bounded_messages, end_cluster),
        cmocka_unit_test_teardown(a_silent_peer_counts_as_unreachable, end_cluster),
        cmocka_unit_test_teardown(a_lost_request_is_repeated, end_cluster),
        cmocka_unit_test_teardown(malformed_messages_are_refused, end_cluster),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/gossip", tests, NULL, NULL);
}
