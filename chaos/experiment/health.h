/* The time that Docker allows a health check, and what follows from the check of an image. */
#ifndef SEVER_CHAOS_EXPERIMENT_HEALTH_H
#define SEVER_CHAOS_EXPERIMENT_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

struct experiment;

/* A number that is 0 has Docker's default. */
struct health_timing {
    bool has_command;
    uint64_t start_period_ns, interval_ns, timeout_ns, retries;
};

/* Docker gives up after the start period and all retries. Services may start one after another, so
 * their start periods add up. Retries are usually generous, and only the longest series counts. */
struct startup_limit {
    uint64_t start_periods_ns, retries_ns;
};
void startup_limit_add(struct startup_limit *limit, const struct health_timing *timing);
uint64_t startup_limit_ns(const struct startup_limit *limit);

/* Lets the images' checks replace the defaults of the experiment. `timings` has an entry for each
 * node and job. Call this once, when the images have been fetched. */
void experiment_inherit_health(struct experiment *experiment, const struct health_timing *timings);

#endif
