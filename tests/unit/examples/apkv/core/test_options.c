#include "examples/apkv/core/options.h"
#include "tests/unit/examples/common/options_fixture.h"

static struct apkv_options options;

int parse(const char *words)
{
    char *argv[WORDS_MAX];
    int argc = split_words(words, argv);
    return apkv_options_parse(argc, argv, &options, &action, &error);
}

static void a_full_command_line_is_parsed(void **state)
{
    (void)state;
    char text[ADDRESS_TEXT_MAX];
    assert_int_equal(parse(COMMON_WORDS "--gossip 1s --clock wall"), 0);
    assert_common_words(&options.common);
    assert_int_equal(options.peer_count, 2); /* The node itself is not counted. */
    assert_string_equal(options.peers[0].name, "n3");
    assert_string_equal(options.peers[1].name, "n1");
    assert_string_equal(address_format(&options.peers[1].address, text), "127.0.0.1:17000");
    assert_int_equal(options.gossip_ns, 1000000000);
    assert_int_equal(options.clock, REPLICA_CLOCK_WALL);
}

static void defaults_match_the_manual(void **state)
{
    (void)state;
    assert_int_equal(parse("--id n1 --data d"), 0);
    assert_common_defaults(&options.common);
    assert_int_equal(options.peer_count, 0);
    assert_int_equal(options.gossip_ns, 500000000);
    assert_int_equal(options.clock, REPLICA_CLOCK_HYBRID);
}

static void a_cluster_can_have_nine_nodes(void **state)
{
    (void)state;
    assert_int_equal(parse("--id n1 --data d --peers " EIGHT_NODES), 0);
    assert_int_equal(options.peer_count, 8);
    assert_int_equal(parse("--id i --data d --peers " EIGHT_NODES ",i=127.0.0.1:1"), 0);
    assert_int_equal(options.peer_count, 8);
}

static void errors_name_the_option_and_the_problem(void **state)
{
    (void)state;
    static const struct mistake mistakes[] = {
        {"--id n1 --data d --clock atomic", "--clock", "hybrid, wall, vector"},
        {"--id n1 --data d --gossip 1ms", "--gossip", "10ms"},
        {"--id n1 --data d --gossip 1ms -p 60000", "--peer-port", "65535"},
        {"--id n1 --data d --bug half-quorum", "", "unknown option --bug"},
    };
    assert_mistakes(mistakes, sizeof(mistakes) / sizeof(mistakes[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_command_line_is_parsed),
        cmocka_unit_test(defaults_match_the_manual),
        cmocka_unit_test(a_cluster_can_have_nine_nodes),
        cmocka_unit_test(invalid_common_options_are_reported),
        cmocka_unit_test(errors_name_the_option_and_the_problem),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/options", tests, NULL, NULL);
}
