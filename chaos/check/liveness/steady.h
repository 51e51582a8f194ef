/* Decides when a fault with `until: steady` ends. It lasts until all of the following is true:
 *
 * 1. Its minimum has passed. A partition also lasts as long as a node has needed to react to an
 *    earlier one.
 * 2. The nodes that it has spared serve, or the wait for a failover is over. Sever waits up to the
 *    limit only once. Later faults allow for the slowest failover so far, or for none.
 * 3. Each running node has answered its writes and its reads in the same way for a time that suits
 *    the latency and the failover. An erratic node delays the end only by a few such times.
 *
 * After a rehearsal, a fault with a fixed length only waits until it has met a request to each
 * node. No fault ends before its minimum, and each ends at its limit. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_STEADY_H
#define SEVER_CHAOS_CHECK_LIVENESS_STEADY_H

#include "chaos/check/liveness/effect.h"

struct steady_memory {    /* This describes the earlier faults, and begins zeroed. */
    uint64_t failover_ns; /* The spared nodes have served again after at most this time. */
    uint64_t reaction_ns; /* A node that was cut off has stopped after at most this time. */
    bool has_waited;      /* A fault has waited for a failover beyond its minimum. */
};

struct steady_fault {
    struct effect_scope scope; /* It reaches from the beginning of the fault until now. */
    node_set affected, others; /* These are running, and get requests. */
    uint64_t overdue_ns[EXPERIMENT_NODES_MAX]; /* when a node's latest hanging request was sent */
    uint64_t minimum_ns, limit_ns;
    bool is_partition, is_fixed;
};

enum steady_wait {
    STEADY_ENDS,
    STEADY_AWAITS_MINIMUM,
    STEADY_AWAITS_FAILOVER,
    STEADY_AWAITS_NODES
};

enum steady_wait steady_decide(const struct steady_fault *fault,
                               const struct steady_memory *memory);
/* Returns those of the nodes that have served without a change for a while, and still do. */
node_set steady_find_serving(const struct effect_scope *scope, node_set nodes);
/* Returns until when this fault waits for a failover. */
uint64_t steady_find_wait_ns(const struct steady_fault *fault, const struct steady_memory *memory);
/* Call this when a fault has ended. Its last node has exited after exit_ns, unless that is 0. */
void steady_remember(const struct steady_fault *fault, uint64_t exit_ns,
                     struct steady_memory *memory);
/* Adds what another cluster has shown to `sum`, and returns whether that has changed it. */
bool steady_merge(const struct steady_memory *other, struct steady_memory *sum);

#endif
