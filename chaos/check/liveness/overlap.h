/* Finds the times at which several nodes were the leader. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_OVERLAP_H
#define SEVER_CHAOS_CHECK_LIVENESS_OVERLAP_H

#include "chaos/check/check.h"

struct overlap {
    uint64_t begin_ns, end_ns;
    node_set leaders;
    node_set silent; /* These nodes may have led too, because their roles were unknown. */
};

struct overlaps {
    struct overlap *items; /* They are in time order. The caller frees them. */
    size_t count;
};

/* Returns the overlaps of the whole run that the observations prove. */
struct overlaps overlaps_find(const struct check_timeline *timeline);
/* Returns whether one of its leaders resigned before a step could have ended the overlap. This is
 * in chaos/check/coverage/conditions_overlap.c. */
bool overlap_has_settled(const struct check_timeline *timeline, const struct overlap *overlap);

#endif
