/* Decides whether the faults lasted long enough to test a bound on staleness. A node whose data has
 * stopped changing would exceed any bound, unless a heal or the end of the run comes first. */
#ifndef SEVER_CHAOS_CHECK_DATA_STALENESS_H
#define SEVER_CHAOS_CHECK_DATA_STALENESS_H

#include "chaos/check/checker.h"

struct staleness;

struct staleness *staleness_create(const struct checker *checker);
/* Notes an answered read of the current key, in any order. The read lacks a write that was
 * acknowledged at since_ns, and no earlier one. If it lacks none, since_ns is HISTORY_NEVER. */
void staleness_note(struct staleness *staleness, const struct history_operation *read,
                    uint64_t since_ns);
/* Call this after the last read of each key. */
void staleness_end_key(struct staleness *staleness);
/* Turns a pass into "not tested" if the faults were too short, and frees `staleness`. */
void staleness_conclude(struct staleness *staleness, struct checker *checker);

#endif
