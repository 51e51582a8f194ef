#include "tests/lib/test.h"

#include "chaos/workload/watchdog.h"

/* The node serves reads, and lets writes hang. Returns the first write from this time on. */
static uint64_t find_write_ns(uint64_t usual_ns, uint64_t from_ns)
{
    const struct experiment_workload workload = {.kind = EXPERIMENT_UNIQUE_KEYS,
                                                 .weights = {1, 1, 1},
                                                 .clients = 12,
                                                 .rate_per_s = 60,
                                                 .timeout_ns = 2 * NS_PER_S};
    struct watchdog watchdog = watchdog_begin(&workload, 3, workload.clients);
    const struct watchdog_view view = {.stuck_since_ns = 1, .usual_ns = usual_ns};
    struct workload_client client = {0};
    for (uint64_t now_ns = 0;; now_ns += WATCHDOG_INTERVAL_NS) {
        uint64_t timeout_ns = watchdog_plan(&watchdog, &view, &workload, 0, now_ns, &client);
        bool writes = timeout_ns && client.only == WORKLOAD_WRITES;
        if (writes && now_ns >= from_ns)
            return now_ns;
        now_ns += writes ? timeout_ns : 0;
        if (timeout_ns)
            watchdog_note(&watchdog, &client, !writes, now_ns);
    }
}

static void a_failover_is_noticed_before_the_clients_time_out(void **state)
{
    (void)state;
    for (uint64_t at_ns = NS_PER_S / 2; at_ns < 5 * NS_PER_S; at_ns += 70 * NS_PER_MS)
        assert_in_range(find_write_ns(NS_PER_MS, at_ns), at_ns, at_ns + 300 * NS_PER_MS);
}

static void writes_are_rare_in_a_long_outage_and_without_a_rehearsal(void **state)
{
    (void)state;
    assert_true(find_write_ns(NS_PER_MS, 6 * NS_PER_S) > 8 * NS_PER_S);
    assert_true(find_write_ns(0, 0) >= 3 * NS_PER_S);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failover_is_noticed_before_the_clients_time_out),
        cmocka_unit_test(writes_are_rare_in_a_long_outage_and_without_a_rehearsal),
    };
    return cmocka_run_group_tests_name("workload/watchdog", tests, NULL, NULL);
}
