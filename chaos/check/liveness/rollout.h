/* A rollout is a series of restarts of different nodes, or of handovers, during which the other
 * nodes keep running. Each step gives its own node a new deadline, but not the cluster as a whole.
 * Otherwise steps that follow each other closely could hide an outage of any length. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_ROLLOUT_H
#define SEVER_CHAOS_CHECK_LIVENESS_ROLLOUT_H

#include "chaos/check/check.h"

struct rollout {
    uint64_t begin_ns, end_ns; /* It includes the quiet time after its last step. */
    uint64_t stopped_ns;       /* The timeline has kept a node down for this long. */
    size_t steps;
};

/* Returns the rollout whose first step ends with the period `first`. It has no steps if there is
 * none. With `allows_stops`, a node may stay down for a while before its restart. */
struct rollout rollout_find(const struct check_timeline *timeline, size_t first, bool allows_stops);

#endif
