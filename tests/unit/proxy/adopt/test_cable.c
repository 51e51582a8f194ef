/* Tests the leases of a cable. test_adopt.c tests their effect on packets. */
#include "tests/lib/test.h"

#include "proxy/adopt/cable.h"

/* If only the first expiry were reported, later partitions would wrongly appear to be effective. */
static void every_expiry_is_reported_while_renewals_keep_failing(void **state)
{
    (void)state;
    struct hook hook = {0};
    struct cable cable = {.hook = &hook, .senders = {-1, -1}};
    assert_true(cable_renew(&cable));
    for (int i = 0; i < 3; i++) {
        assert_compare(cable.renewed_ns, >, HOOK_LEASE_NS);
        cable.renewed_ns -= HOOK_LEASE_NS;
        assert_false(cable_renew(&cable));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_expiry_is_reported_while_renewals_keep_failing),
    };
    return cmocka_run_group_tests_name("proxy/adopt/cable", tests, NULL, NULL);
}
