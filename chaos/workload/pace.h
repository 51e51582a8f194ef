/* Decides which of their slots the clients of a rehearsed workload use. The workload's own rate is
 * the upper bound, and a slot that is left out here does not count as missed.
 *
 * 1. Until the latency is known, each node has one request at a time.
 * 2. No node gets requests more often than the cluster sustains.
 * 3. All nodes together get no more requests than this machine can afford.
 * 4. A node that keeps failing its writes gets five requests a second, or half of its share if that
 *    is less. The others get the rest. One acknowledgement restores its share.
 * 5. A node whose responses are steady in the middle of a fault gets five requests a second too.
 *
 * All clients share one struct pace. Threads must hold a lock to use it. */
#ifndef SEVER_CHAOS_WORKLOAD_PACE_H
#define SEVER_CHAOS_WORKLOAD_PACE_H

#include "chaos/workload/workload.h"

struct pace_limits {
    uint64_t timeout_ns;          /* If this is 0, there are no limits. */
    uint64_t latency_ns;          /* This is 0 until it is known. */
    uint64_t cluster_interval_ns; /* the shortest time between two requests to a node */
    uint64_t machine_interval_ns; /* the same, as an average of all nodes */
    bool favours_writers;         /* Rule 4 applies. */
};

struct pace {
    struct pace_limits limits;
    node_set nodes;                               /* These get requests. */
    node_set steady;                              /* Rule 5 applies to these. */
    unsigned failed_writes[EXPERIMENT_NODES_MAX]; /* in a row */
};

/* Returns the time between two requests to a node at the workload's own rate. */
uint64_t pace_find_shortest_interval_ns(const struct experiment_workload *workload, node_set nodes);
/* Returns the time between two requests to this node, or 0 if there is no limit. */
uint64_t pace_find_interval_ns(const struct pace *pace, size_t node);
/* The node's clients use one of this many slots. */
uint64_t pace_find_stride(const struct pace *pace, const struct experiment_workload *workload,
                          size_t node);
/* Returns whether this is such a slot. The clients take turns, so that no bursts arise, except for
 * those that are meant to collide. */
bool pace_uses_slot(const struct experiment_workload *workload, uint64_t stride, unsigned client,
                    uint64_t slot);
/* Returns whether the cost of the commands limits the rate, and not the cluster. */
bool pace_is_limited_by_cost(const struct pace_limits *limits);
/* Returns a clause that says why the rate is lower than the latency suggests, or else "". */
const char *pace_explain_rate(const struct pace_limits *limits);
/* Returns whether rule 1 applies. */
bool pace_is_unknown(const struct pace *pace);
void pace_note_response(struct pace *pace, size_t node, const struct history_operation *operation);

#endif
