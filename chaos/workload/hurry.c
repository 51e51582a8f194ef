#include "chaos/workload/hurry.h"

#include "proxy/base/minmax.h"

#define QUICK_REST_NS (4 * NS_PER_MS)
#define TIMEOUT_MIN_NS (100 * NS_PER_MS)
#define UNMEASURED_LATENCY_NS (100 * NS_PER_MS)
enum { MANY_WRITES = 8, TIMEOUT_LATENCIES = 4 };

uint64_t hurry_find_rest_ns(const struct watchdog *watchdog, unsigned wanted_writes)
{
    bool is_quick = wanted_writes >= MANY_WRITES && watchdog->write_answered;
    return is_quick ? QUICK_REST_NS : WATCHDOG_INTERVAL_NS;
}

uint64_t hurry_plan(struct watchdog *watchdog, const struct pace_limits *limits,
                    const struct experiment_workload *workload, uint64_t start_ns, uint64_t now_ns,
                    struct workload_client *client)
{
    uint64_t interval_ns = max_uint64(limits->cluster_interval_ns, limits->machine_interval_ns);
    if (now_ns < watchdog->began_ns + interval_ns * (watchdog->write_answered ? 1 : 2))
        return 0;
    watchdog->began_ns = now_ns;
    bool has_failed = client->only == WORKLOAD_WRITES && !watchdog->write_answered;
    bool is_alone = watchdog_count(workload, 1) == 1;
    client->only = watchdog->patient || (is_alone && has_failed) ? WORKLOAD_READS : WORKLOAD_WRITES;
    client->slot = (now_ns - start_ns) / workload_slot_ns(workload);
    uint64_t needed_ns = TIMEOUT_LATENCIES * (limits->latency_ns ?: UNMEASURED_LATENCY_NS);
    return min_uint64(TIMEOUT_MIN_NS + needed_ns, limits->timeout_ns ?: workload->timeout_ns);
}
