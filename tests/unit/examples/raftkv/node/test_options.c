#include "examples/raftkv/node/options.h"
#include "tests/unit/examples/common/options_fixture.h"

static struct raftkv_options options;

int parse(const char *words)
{
    char *argv[WORDS_MAX];
    int argc = split_words(words, argv);
    return raftkv_options_parse(argc, argv, &options, &action, &error);
}

static void a_full_command_line_is_parsed(void **state)
{
    (void)state;
    char text[ADDRESS_TEXT_MAX], cluster[CLUSTER_TEXT_MAX];
    assert_int_equal(parse(COMMON_WORDS
                           "--election-timeout 1s --heartbeat 100ms --on-minority exit --work 4ms "
                           "--bug half-quorum --bug local-reads --lease-reads 500ppm"),
                     0);
    assert_common_words(&options.common);
    assert_int_equal(options.common.node_count, 3);
    assert_int_equal(options.self, 1); /* The nodes are sorted by name. */
    assert_string_equal(options_cluster_text(&options, cluster), "n1,n2,n3");
    assert_string_equal(address_format(&options.common.nodes[2].address, text), "127.0.0.3:17000");
    assert_int_equal(options.election_timeout_ns, 1000000000);
    assert_int_equal(options.heartbeat_ns, 100000000);
    assert_int_equal(options.work_ns, 4000000);
    assert_true(options.lease_reads);
    assert_int_equal(options.drift_ppb, 500000);
    assert_true(options.exit_on_minority);
    assert_int_equal(options.bugs,
                     raft_bug_by_name("half-quorum") | raft_bug_by_name("local-reads"));
}

static void defaults_match_the_manual(void **state)
{
    (void)state;
    assert_int_equal(parse("--id n1 --data d"), 0);
    assert_common_defaults(&options.common);
    assert_int_equal(options.common.node_count, 1);
    assert_int_equal(options.election_timeout_ns, 300000000);
    assert_int_equal(options.heartbeat_ns, 50000000);
    assert_int_equal(options.work_ns, 0);
    assert_int_equal(options.snapshot_bytes, 4 << 20);
    assert_int_equal(options.snapshot_chunk, RAFT_CHUNK_BYTES);
    assert_false(options.exit_on_minority);
    assert_int_equal(options.bugs, 0);
    assert_false(options.lease_reads);
    assert_int_equal(parse("--id n1 --data d --lease-reads 1% --lease-reads off"), 0);
    assert_false(options.lease_reads);
}

static void a_node_may_leave_itself_out_of_its_peers(void **state)
{
    (void)state;
    char cluster[CLUSTER_TEXT_MAX];
    assert_int_equal(parse("--id n2 --data d --peers n1=127.0.0.1:1,n3=127.0.0.1:2"), 0);
    assert_int_equal(options.common.node_count, 3);
    assert_int_equal(options.self, 1);
    assert_string_equal(options_cluster_text(&options, cluster), "n1,n2,n3");
}

static void a_joining_node_is_a_founder_only_if_it_is_listed(void **state)
{
    (void)state;
    char cluster[CLUSTER_TEXT_MAX];
    assert_int_equal(parse("--id a --data d --join --peers n1=127.0.0.1:1,n2=127.0.0.1:2"), 0);
    assert_int_equal(options.self, 2);
    assert_string_equal(options_cluster_text(&options, cluster), "n1,n2");
    assert_int_equal(parse("--id n1 --data d --join --peers n1=127.0.0.1:1,n2=127.0.0.1:2"), 0);
    assert_int_equal(options.self, 0);
    assert_string_equal(options_cluster_text(&options, cluster), "n1,n2");
}

static void errors_name_the_option_and_the_problem(void **state)
{
    (void)state;
    static const struct mistake mistakes[] = {
        {"--id n1 --data d --bug nothing", "--bug", "half-quorum"},
        {"--id n1 --data d --on-minority wait", "--on-minority", "refuse or exit"},
        {"--id n1 --data d --heartbeat 151ms", "--heartbeat", "half"},
        {"--id n1 --data d --election-timeout 1ms", "--election-timeout", "10ms"},
        {"--id n1 --data d --lease-reads on", "--lease-reads", "0ppm to 90%"},
        {"--id n1 --data d --lease-reads 91%", "--lease-reads", "0ppm to 90%"},
        {"--id n1 --data d --lease-reads -1ppm", "--lease-reads", "0ppm to 90%"},
        {"--id n1 --data d --join", "--join", "--peers"},
        {"--id n1 --data d --work 61s", "--work", "60s"},
        {"--id n1 --data d --work 5", "--work", "a number and a unit"},
    };
    assert_mistakes(mistakes, sizeof(mistakes) / sizeof(mistakes[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_command_line_is_parsed),
        cmocka_unit_test(defaults_match_the_manual),
        cmocka_unit_test(a_node_may_leave_itself_out_of_its_peers),
        cmocka_unit_test(a_joining_node_is_a_founder_only_if_it_is_listed),
        cmocka_unit_test(invalid_common_options_are_reported),
        cmocka_unit_test(errors_name_the_option_and_the_problem),
    };
    return cmocka_run_group_tests_name("examples/raftkv/node/options", tests, NULL, NULL);
}
