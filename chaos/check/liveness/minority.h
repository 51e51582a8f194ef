/* Finds the times that a node spends without a majority. chaos/nemesis/periods.c decides that. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_MINORITY_H
#define SEVER_CHAOS_CHECK_LIVENESS_MINORITY_H

#include "chaos/check/checker.h"

/* A stay begins when a running node cannot reach a majority, and lasts for as long as it cannot. It
 * includes the time after the node's own exit, and a pause or a kill from which it comes back. */
struct minority_stay {
    const struct check_period *first, *last;
    uint64_t begin_ns, end_ns;
};

/* Moves on to the node's next stay, or from a zeroed one to the first. An expectation that is not
 * about the minority gets only the time of partitions. Under random faults, a stay ends when the
 * node stops running or a link, disk or clock fault begins, except for a shutdown. */
bool minority_next_stay(const struct checker *checker, size_t node, struct minority_stay *stay);
/* Does the same, but also ends a stay when a step stops the node. A node cannot act while it is
 * stopped, so it gets a new deadline for that afterwards. */
bool minority_next_deadline(const struct checker *checker, size_t node, struct minority_stay *stay);
/* Returns whether the node runs in this period only because its shutdown outlasts a fault. */
bool minority_is_draining(const struct check_timeline *timeline, const struct check_period *period,
                          size_t node);

#endif
