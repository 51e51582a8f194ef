#include "chaos/experiment/health.h"

#include "chaos/experiment/reader.h"
#include "proxy/base/monotonic.h"

enum { RETRIES = 3 }; /* This and the interval are Docker's defaults. */
#define INTERVAL_NS (30 * NS_PER_S)
#define LONGEST_NS (3600 * NS_PER_S)

static uint64_t at_most(uint64_t value, uint64_t limit)
{
    return value < limit ? value : limit;
}

void startup_limit_add(struct startup_limit *limit, const struct health_timing *timing)
{
    uint64_t retries = timing->retries ?: RETRIES;
    uint64_t all_ns = retries * at_most(timing->interval_ns ?: INTERVAL_NS, LONGEST_NS / retries);
    limit->start_periods_ns += at_most(timing->start_period_ns, LONGEST_NS);
    if (all_ns > limit->retries_ns)
        limit->retries_ns = all_ns;
}

uint64_t startup_limit_ns(const struct startup_limit *limit)
{
    return at_most(limit->start_periods_ns + limit->retries_ns, LONGEST_NS);
}

void experiment_inherit_health(struct experiment *experiment, const struct health_timing *timings)
{
    struct experiment_cluster *cluster = &experiment->cluster;
    struct startup_limit limit = {.retries_ns = cluster->ready_within_ns};
    for (size_t i = 0; i < experiment_launch_count(cluster); i++) {
        struct experiment_health *health = &cluster->launches[i].settings.health;
        if (health->is_off || !timings[i].has_command)
            continue;
        health->is_given = true;
        if (!health->has_timeout && timings[i].timeout_ns)
            health->timeout_ns = at_most(timings[i].timeout_ns, LONGEST_NS);
        startup_limit_add(&limit, &timings[i]);
    }
    if (experiment->probes_health)
        experiment_set_health_probe(experiment);
    if (cluster->states_ready_limit && !experiment->stack.chooses_ready)
        return;
    if (experiment->audit.has_default_limits)
        experiment->audit.within_ns += startup_limit_ns(&limit) - cluster->ready_within_ns;
    cluster->ready_within_ns = startup_limit_ns(&limit);
}
