/* Leases of a cable. What they do to packets is in tests/integration/test_adopt.c. */
#include "tests/lib/test.h"

#include "proxy/adopt/cable.h"

/* Else only the first cut after the failure would be known to be none. */
static void renewals_that_keep_failing_are_lapse_after_lapse(void **state)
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
        cmocka_unit_test(renewals_that_keep_failing_are_lapse_after_lapse),
    };
    return cmocka_run_group_tests_name("proxy/adopt/cable", tests, NULL, NULL);
}
