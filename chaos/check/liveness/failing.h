/* Measures how long requests have kept failing during a fault and its recovery. The result is shown
 * to users, and decides nothing. outage.h judges the times without faults.
 *
 * A node's outage begins when a request is sent that fails or times out. It ends with the next
 * success, unless another request fails within a second of that. A service that fails every second
 * request therefore has one long outage, and not many short ones. The cluster has an outage while
 * all nodes that get requests have one. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_FAILING_H
#define SEVER_CHAOS_CHECK_LIVENESS_FAILING_H

#include "chaos/check/liveness/effect.h"

struct failing { /* A zeroed one means that there was none. */
    uint64_t length_ns;
    bool has_ended;
    node_set nodes;
    /* These three members leave out what only prolongs an outage: a read for which a client holds
     * back its write, and a request that a watchdog has abandoned. */
    size_t sent, failed;
    const struct history_operation *typical; /* This is one of the failures, or NULL. */
};

/* Both return the longest outage. The second considers each node that had served before. */
struct failing failing_of_cluster(const struct effect_scope *scope);
struct failing failing_of_worst_node(const struct effect_scope *scope);
/* Returns how long the slowest success has taken. */
uint64_t failing_find_slowest_ns(const struct effect_scope *scope);

#endif
