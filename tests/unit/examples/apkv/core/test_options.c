#include "examples/apkv/core/options.h"
#include "tests/unit/examples/common/options_fixture.h"

static struct apkv_options options;

static int parse(const char *words)
{
    char *argv[WORDS_MAX];
    int argc = split_words(words, argv);
    return apkv_options_parse(argc, argv, &options, &action, &error);
}

static void a_whole_line_is_understood(void **state)
{
    (void)state;
    char text[ADDRESS_TEXT_MAX];
    assert_int_equal(parse(COMMON_WORDS "--gossip 1s --clock wall"), 0);
    assert_common_words(&options.common);
    assert_int_equal(options.peer_count, 2); /* without itself */
    assert_string_equal(options.peers[0].name, "n3");
    assert_string_equal(options.peers[1].name, "n1");
    assert_string_equal(address_format(&options.peers[1].address, text), "127.0.0.1:17000");
    assert_int_equal(options.gossip_ns, 1000000000);
    assert_int_equal(options.clock, REPLICA_CLOCK_WALL);
}

static void defaults_are_those_of_the_manual(void **state)
{
    (void)state;
    assert_int_equal(parse("--id n1 --data d"), 0);
    assert_common_defaults(&options.common);
    assert_int_equal(options.peer_count, 0);
    assert_int_equal(options.gossip_ns, 500000000);
    assert_int_equal(options.clock, REPLICA_CLOCK_HYBRID);
}

static void nine_nodes_are_a_cluster(void **state)
{
    (void)state;
    assert_int_equal(parse("--id n1 --data d --peers " EIGHT_NODES), 0);
    assert_int_equal(options.peer_count, 8);
    assert_int_equal(parse("--id i --data d --peers " EIGHT_NODES ",i=127.0.0.1:1"), 0);
    assert_int_equal(options.peer_count, 8);
}

static void mistakes_say_where_and_what(void **state)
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
        cmocka_unit_test(a_whole_line_is_understood),
        cmocka_unit_test(defaults_are_those_of_the_manual),
        cmocka_unit_test(nine_nodes_are_a_cluster),
        cmocka_unit_test(common_mistakes_say_where_and_what),
        cmocka_unit_test(mistakes_say_where_and_what),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/options", tests, NULL, NULL);
}
