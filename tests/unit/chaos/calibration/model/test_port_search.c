#include "tests/lib/test.h"

#include "chaos/calibration/model/port_search.h"
#include "proxy/base/monotonic.h"

/* The lower port is for peers. */
static struct port_search make_node(uint16_t lower)
{
    struct port_search search = {0};
    port_search_add(&search, lower, true);
    port_search_add(&search, (uint16_t)(lower + 1), false);
    return search;
}

static void a_port_for_peers_is_spared_during_an_election(void **state)
{
    (void)state;
    struct port_search search = make_node(5010);
    port_search_advance(&search, 0);
    assert_int_equal(search.current, 1);
    search.ports[1].evidence = PORT_RESPONDS;
    port_search_advance(&search, 10 * NS_PER_S);
    assert_int_equal(search.current, 1);
    port_search_advance(&search, 13 * NS_PER_S);
    assert_int_equal(search.current, 0);
}

static void a_follower_that_refuses_gets_the_corresponding_port(void **state)
{
    (void)state;
    struct port_search leader = make_node(5010), follower = make_node(5020);
    leader.current = 1;
    assert_false(port_search_settle(&follower, &leader));
    assert_int_equal(follower.current, 1);
    follower.ports[1].evidence = PORT_FAILS;
    assert_true(port_search_settle(&follower, &leader));
    assert_int_equal(follower.current, 1);
    assert_false(port_search_has_failed(&follower, &leader));
}

static void a_witness_has_no_client_port(void **state)
{
    (void)state;
    struct port_search leader = make_node(5010), witness = {0};
    assert_true(port_search_settle(&witness, &leader));
    assert_true(port_search_has_failed(&witness, &leader));
    port_search_add(&witness, 5030, true);
    assert_false(port_search_settle(&witness, &leader));
    witness.ports[0].evidence = PORT_FAILS;
    assert_true(port_search_settle(&witness, &leader));
    assert_true(port_search_has_failed(&witness, &leader));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_port_for_peers_is_spared_during_an_election),
        cmocka_unit_test(a_follower_that_refuses_gets_the_corresponding_port),
        cmocka_unit_test(a_witness_has_no_client_port),
    };
    return cmocka_run_group_tests_name("port_search", tests, NULL, NULL);
}
