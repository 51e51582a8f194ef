/* Runs the command lines of the Gossip Glomers with correct and faulty nodes. Tests with 1000
 * requests per second run for a tenth of their usual time. */
#include "tests/unit/chaos/maelstrom/nodes.h"

static void right_and_wrong(const char *line, const char *failure)
{
    expect(MAELSTROM_VALID, "", "%s --bin right", line);
    expect(MAELSTROM_INVALID, failure, "%s --bin wrong", line);
    assert_shown("sent at");
}

static void echo_must_return_the_request_text(void **state)
{
    (void)state;
    right_and_wrong("-w echo --node-count 1 --time-limit 10", "n0 did not echo \"Please echo ");
}

static void ids_must_not_repeat(void **state)
{
    (void)state;
    right_and_wrong("-w unique-ids --time-limit 3 --rate 1000 --node-count 3 --availability total "
                    "--nemesis partition",
                    "had been given before");
    assert_shown("partition affected no message, because the nodes sent none to each other");
    assert_in_range(rig.test->operation_count, 2900, 3100);
}

static void broadcast_needs_no_retries_without_faults(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "",
           "-w broadcast --bin wrong --node-count 1 --time-limit 20 --rate 10");
    expect(MAELSTROM_VALID, "",
           "-w broadcast --bin wrong --node-count 5 --time-limit 20 --rate 10");
}

/* Maelstrom often misses this bug: github.com/jepsen-io/maelstrom/issues/44 */
static void broadcast_without_retries_fails_a_partition_with_every_seed(void **state)
{
    (void)state;
    const char *line = "-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition";
    for (int seed = 0; seed < 20; seed++) {
        expect(MAELSTROM_VALID, "are in every final read", "%s --bin right --seed %d", line, seed);
        expect(MAELSTROM_INVALID, "LOST (cut) {\"type\":\"gossip\"", "%s --bin wrong --seed %d",
               line, seed);
        assert_shown("== partition begins: ");
    }
}

static void broadcast_efficiency_is_reported_accurately(void **state)
{
    (void)state;
    const char *line = "-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100";
    expect(MAELSTROM_VALID, "stable latency", "%s --bin wrong",
           line); /* one hop, one message to each */
    assert_int_equal(rig.test->of_servers.sent, 24 * rig.test->names);
    assert_in_range(rig.test->results.stable_ns[1], 80 * NS_PER_MS, 95 * NS_PER_MS);
    assert_in_range(rig.test->results.stable_ns[4], 99 * NS_PER_MS, 100 * NS_PER_MS);
    expect(MAELSTROM_VALID, "", "%s --bin batches", line);
    assert_compare(rig.test->of_servers.sent, <, 20 * rig.test->results.operations);
    assert_in_range(rig.test->results.stable_ns[4], 580 * NS_PER_MS, 600 * NS_PER_MS);
    expect(MAELSTROM_VALID, "", "%s --bin batches --nemesis partition", line);
}

static void a_counter_needs_compare_and_set(void **state)
{
    (void)state;
    right_and_wrong("-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition",
                    "but the acknowledged additions sum to");
}

static void kafka_logs_must_agree_between_nodes(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "",
           "-w kafka --bin right --node-count 1 --concurrency 2n --time-limit 2 --rate 1000");
    right_and_wrong("-w kafka --node-count 2 --concurrency 2n --time-limit 2 --rate 1000",
                    "offset 0 of log \"0\" is ");
}

static void transactions_need_isolation_and_availability(void **state)
{
    (void)state;
    const char *line =
        "-w txn-rw-register --concurrency 2n --time-limit 2 --rate 1000 --consistency-models";
    const char *cut = "--node-count 2 --availability total --nemesis partition";
    expect(MAELSTROM_VALID, "",
           "%s read-uncommitted --node-count 1 --availability total --bin right", line);
    expect(MAELSTROM_VALID, "", "%s read-uncommitted --node-count 2 --bin right", line);
    expect(MAELSTROM_VALID, "", "%s read-uncommitted %s --bin alone", line, cut);
    expect(MAELSTROM_VALID, "are read-committed", "%s read-committed %s --bin alone", line, cut);
    expect(MAELSTROM_INVALID, "not read-committed: G", "%s read-committed %s --bin wrong", line,
           cut);
    expect(MAELSTROM_INVALID, "--availability requires 100 %", "%s read-committed %s --bin right",
           line, cut);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(echo_must_return_the_request_text),
        cmocka_unit_test(ids_must_not_repeat),
        cmocka_unit_test(broadcast_needs_no_retries_without_faults),
        cmocka_unit_test(broadcast_without_retries_fails_a_partition_with_every_seed),
        cmocka_unit_test(broadcast_efficiency_is_reported_accurately),
        cmocka_unit_test(a_counter_needs_compare_and_set),
        cmocka_unit_test(kafka_logs_must_agree_between_nodes),
        cmocka_unit_test(transactions_need_isolation_and_availability),
    };
    return cmocka_run_group_tests(tests, NULL, rig_end);
}
