#include "tests/unit/chaos/maelstrom/nodes.h"

static void defaults_match_maelstrom(void **state)
{
    (void)state;
    rig_begin("--bin x");
    assert_ptr_equal(rig.options.workload, &maelstrom_lin_kv);
    assert_string_equal(maelstrom_node_name(rig.test, 4), "n5");
    assert_int_equal(rig.options.concurrency, 5);
    assert_int_equal(rig.options.time_limit_ns, 60 * NS_PER_S);
    assert_true(rig.options.models[TXN_STRICT_SERIALIZABLE]);
}

static void arguments_may_come_in_any_order(void **state)
{
    (void)state;
    rig_begin("--concurrency=3n one --bin x --node-count 2 --nodes a --no-ssh –-nemesis partition "
              "-- --rate");
    assert_int_equal(rig.options.concurrency, 6);
    assert_int_equal(rig.options.fault_count, 1);
    assert_int_equal(rig.options.argument_count, 2);
    assert_string_equal(rig.options.arguments[1], "--rate");
    rig_begin("--bin x -n a --node b --nodes-file file");
    assert_int_equal(rig.test->node_count, 4);
}

static void errors_name_the_invalid_option(void **state)
{
    (void)state;
    const char *rows[][2] = {
        {"-w echo", "--bin ./node"},
        {"-w ecko", "--workload: 'ecko' is not one of echo, "},
        {"--rate", "--rate needs a value"},
        {"--rate nan", "--rate: "},
        {"--latency 10ms", "without a unit"},
        {"--node-count 129", "not a valid number: write a whole number from 1 to 128"},
        {"--seed x", "--seed: 'x' is not a valid number"},
        {"--nodes a,a", "--nodes: "},
        {"--nodes ../a", "--nodes: "},
        {"--nodes c1", "client"},
        {"--concurrency 2m", "2n"},
        {"--availability 2", "total"},
        {"--consistency-models ,", "empty"},
        {"--consistency-models best", "serializable"},
        {"--nemesis fire", "write partition"},
        {"--nemesis slow-close", "connections"},
        {"--nemesis loss:5%:6%", "extra value"},
        {"--nemesis loss:match=tcp", "no parameter 'match'"},
        {"--nemesis loss:link=n1->n9", "n9"},
        {"--nemesis trace:missing", "no such file"},
        {"--nemesis clock:", "clock:: "},
        {"--nemesis clock:reset", "does not change the clock"},
        {"--fast", "after --"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char message[1024];
        struct error error;
        assert_int_equal(rig_parse(rows[i][0], &error), -EINVAL);
        if (!strstr(error_text(&error, message, sizeof(message)), rows[i][1]))
            fail_msg("%s: %s", rows[i][0], message);
    }
}

/* As in github.com/jepsen-io/maelstrom/issues/56 */
static void a_huge_write_limit_keeps_a_single_key(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "",
           "-w txn-rw-register --bin right --key-count 1 --max-writes-per-key 10000000");
    assert_int_equal(rig.test->names, 1);
}

static void short_options_and_empty_settings_are_accepted(void **state)
{
    (void)state;
    expect(MAELSTROM_VALID, "g-set on 2 nodes",
           "-wg-set -na -nb --bin right --nemesis none --recovery-time 0");
    assert_int_equal(rig.options.fault_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_match_maelstrom),
        cmocka_unit_test(arguments_may_come_in_any_order),
        cmocka_unit_test(errors_name_the_invalid_option),
        cmocka_unit_test(a_huge_write_limit_keeps_a_single_key),
        cmocka_unit_test(short_options_and_empty_settings_are_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, rig_end);
}
