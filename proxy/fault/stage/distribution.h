/* Declares integer quantiles of netem's delay distributions, for use inside proxy/fault. */
#ifndef SEVER_FAULT_DISTRIBUTION_H
#define SEVER_FAULT_DISTRIBUTION_H

#include <stdint.h>

#include "proxy/fault/ruleset.h"

enum {
    DISTRIBUTION_INTERVALS = 1024,
    DISTRIBUTION_ONE = 65536,      /* 1.0 in the tables */
    DISTRIBUTION_TABLE_ONE = 8192, /* 1.0 in a ruleset's table (netem's NETEM_DIST_SCALE) */
};

/* Entry i is the quantile at i / DISTRIBUTION_INTERVALS. Values in between are interpolated
 * linearly. */
extern const int32_t distribution_normal[DISTRIBUTION_INTERVALS + 1];
extern const int32_t distribution_pareto[DISTRIBUTION_INTERVALS + 1];

/* Converts 64 random bits to the variate X of pipeline.h, and returns jitter_ns * X, rounded
 * towards zero. jitter_ns must be at most RULESET_DELAY_NS_MAX. */
int64_t distribution_draw(enum ruleset_distribution distribution, uint64_t bits,
                          uint64_t jitter_ns);

/* Draws uniformly from the values of a table, which must not be empty. DISTRIBUTION_TABLE_ONE
 * stands for one jitter. */
int64_t distribution_draw_table(const struct ruleset_table *table, uint64_t bits,
                                uint64_t jitter_ns);

#endif
