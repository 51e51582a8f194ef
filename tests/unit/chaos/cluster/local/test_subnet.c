#include "tests/lib/test.h"

#include "chaos/cluster/local/subnet.h"

static void each_subnet_is_tried_exactly_once(void **state)
{
    (void)state;
    static bool seen[256][256];
    for (unsigned i = 0; i < 224 * 256; i++) {
        uint8_t a, b;
        subnet_candidate(99, i, &a, &b);
        assert_in_range(a, 16, 239);
        assert_false(seen[a][b]);
        seen[a][b] = true;
    }
}

static void two_runs_never_share_a_subnet(void **state)
{
    (void)state;
    struct subnet one, two, three;
    assert_int_equal(subnet_acquire(5, &one, NULL), 0);
    assert_int_equal(subnet_acquire(5, &two, NULL), 0);
    assert_false(one.a == two.a && one.b == two.b);
    uint8_t a = one.a, b = one.b;
    subnet_release(&one);
    subnet_release(&one); /* A second release does nothing. */
    assert_int_equal(subnet_acquire(5, &three, NULL), 0);
    assert_int_equal(three.a, a);
    assert_int_equal(three.b, b);
    subnet_release(&two);
    subnet_release(&three);
}

static void addresses_map_to_nodes_and_clients_and_back(void **state)
{
    (void)state;
    struct subnet subnet = {.a = 20, .b = 7, .lock = -1};
    char text[SUBNET_ADDRESS_MAX];
    size_t index;
    uint32_t base = UINT32_C(127) << 24 | 20u << 16 | 7u << 8;
    assert_string_equal(subnet_private(&subnet, 0, text), "127.20.7.1");
    assert_string_equal(subnet_public(&subnet, 62, text), "127.20.7.163");
    assert_string_equal(subnet_client(&subnet, 0, text), "127.20.7.200");
    assert_string_equal(subnet_client(&subnet, 54, text), "127.20.7.254");
    /* Addresses are reused. */
    assert_string_equal(subnet_client(&subnet, 55, text), "127.20.7.200");
    assert_int_equal(subnet_role_of(&subnet, base | 1, &index), SUBNET_PRIVATE);
    assert_int_equal(index, 0);
    assert_int_equal(subnet_role_of(&subnet, base | 63, &index), SUBNET_PRIVATE);
    assert_int_equal(subnet_role_of(&subnet, base | 64, &index), SUBNET_OTHER);
    assert_int_equal(subnet_role_of(&subnet, base | 163, &index), SUBNET_PUBLIC);
    assert_int_equal(index, 62);
    assert_int_equal(subnet_role_of(&subnet, base | 254, &index), SUBNET_CLIENT);
    assert_int_equal(subnet_role_of(&subnet, base | 255, &index), SUBNET_OTHER);
    assert_int_equal(subnet_role_of(&subnet, base, &index), SUBNET_OTHER);
    assert_int_equal(subnet_role_of(&subnet, base + 256 + 1, &index), SUBNET_OTHER);
}

static void connections_that_bypass_severd_are_detected(void **state)
{
    (void)state;
    const struct subnet subnet = {.a = 20, .b = 7, .lock = -1};
    const uint32_t base = UINT32_C(127) << 24 | 20u << 16 | 7u << 8, me = 0x7f000001;
    static const struct {
        unsigned local, remote; /* the last byte of the address, or 0 for 127.0.0.1 */
        enum subnet_bypass expected;
    } cases[] = {
        {1, 102, SUBNET_NO_BYPASS},      /* n1 to n2's route */
        {1, 101, SUBNET_NO_BYPASS},      /* n1 to its own route */
        {2, 0, SUBNET_NO_BYPASS},        /* n2's end of a connection from 127.0.0.1 */
        {101, 200, SUBNET_NO_BYPASS},    /* severd's end of a client's connection */
        {1, 1, SUBNET_NO_BYPASS},        /* n1 to itself */
        {0, 104, SUBNET_NO_BYPASS},      /* the route of a fourth node, which does not exist */
        {1, 4, SUBNET_NO_BYPASS},        /* the private address of that node */
        {1, 2, SUBNET_DIRECT},           /* n1 to n2 */
        {3, 1, SUBNET_DIRECT},           /* n3 to n1 */
        {0, 103, SUBNET_UNKNOWN_SOURCE}, /* an unknown source to n3's route */
        {0, 2, SUBNET_CHECK_OWNER},      /* severd or the observer to n2, or n1 unbound */
        {102, 1, SUBNET_CHECK_OWNER},    /* severd's end of n1's connection, or a node's socket */
        {200, 101, SUBNET_CHECK_OWNER},  /* a client or a node to n1's route */
        {60, 2, SUBNET_CHECK_OWNER},     /* an unused private address to n2 */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        size_t from, to;
        uint32_t local = cases[i].local ? base | cases[i].local : me;
        uint32_t remote = cases[i].remote ? base | cases[i].remote : me;
        assert_int_equal(subnet_check(&subnet, 3, local, remote, &from, &to), cases[i].expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_subnet_is_tried_exactly_once),
        cmocka_unit_test(two_runs_never_share_a_subnet),
        cmocka_unit_test(addresses_map_to_nodes_and_clients_and_back),
        cmocka_unit_test(connections_that_bypass_severd_are_detected),
    };
    return cmocka_run_group_tests_name("subnet", tests, NULL, NULL);
}
