/* Tests which packets the mtu fault drops. */
#include "tests/unit/proxy/fault/harness.h"

static enum fault_ip next_ip;

static enum fault_ip classify(void *context, const struct fault_unit *unit)
{
    (void)context, (void)unit;
    return next_ip;
}

static void only_packets_above_the_mtu_are_dropped(void **state)
{
    (void)state;
    static const struct {
        uint32_t mtu, bytes;
        enum fault_ip ip;
        bool black_hole;
        enum fault_cause cause; /* FAULT_CAUSES if it passes */
    } cases[] = {
        {1000, 1000, FAULT_IPV4_DONT_FRAGMENT, false, FAULT_CAUSES},
        {1000, 1001, FAULT_IPV4_DONT_FRAGMENT, false, FAULT_CAUSE_REJECT},
        {1000, 1001, FAULT_IPV4_DONT_FRAGMENT, true, FAULT_CAUSE_LOSS},
        {1000, 1500, FAULT_IP_OTHER, true, FAULT_CAUSES},
        {1000, 1280, FAULT_IPV6, false, FAULT_CAUSES},
        {1000, 1281, FAULT_IPV6, false, FAULT_CAUSE_REJECT},
        {1400, 1400, FAULT_IPV6, false, FAULT_CAUSES},
        {1400, 1401, FAULT_IPV6, false, FAULT_CAUSE_REJECT},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 1);
        struct ruleset_fault fault = fault_of("tunnel", RULESET_MTU);
        fault.mtu.bytes = cases[i].mtu;
        fault.mtu.black_hole = cases[i].black_hole;
        harness->pipeline.sink.classify = classify;
        harness_apply(harness, &fault, 1, 0);
        next_ip = cases[i].ip;
        harness_push(harness, cases[i].bytes, 0);
        assert_int_equal(harness->record_count, 1);
        assert_int_equal(harness->records[0].cause, cases[i].cause);
        assert_int_equal(harness->touched[0], cases[i].cause != FAULT_CAUSES);
        harness_free(harness);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_packets_above_the_mtu_are_dropped)};
    return cmocka_run_group_tests_name("proxy/fault/stage/mtu", tests, NULL, NULL);
}
