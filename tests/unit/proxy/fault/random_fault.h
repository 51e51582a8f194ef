/* Generates random faults from each type's parameter table, so that new parameters are tested
 * automatically. */
#ifndef SEVER_TESTS_FAULT_RANDOM_FAULT_H
#define SEVER_TESTS_FAULT_RANDOM_FAULT_H

#include <stdio.h>

#include "proxy/base/random.h"
#include "proxy/fault/ruleset_parameters.h"

static const char random_distribution_table[] = "table of jitter", random_trace_table[] = "trace";

/* Adds the two tables that random faults refer to. */
void random_add_tables(struct ruleset *ruleset);

uint64_t random_within(struct random_stream *dice, uint64_t low, uint64_t high);

/* Draws all parameters of the type. A rate is shared only with `may_share`. */
struct ruleset_fault random_fault_of(struct random_stream *dice, enum ruleset_fault_type type,
                                     bool may_share);

/* Sets each restriction on connections and time with a probability of one half. */
void random_reach(struct random_stream *dice, struct ruleset_fault *fault);

#endif
