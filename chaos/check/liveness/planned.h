/* A node is ready, is disturbed, and must become ready again. Two planned steps disturb it without
 * a fault: the restart of a running node, and a handover, which is a command that changes the
 * leader.
 *
 * A copy of the periods marks each of them as a fault that ends at once, so the usual rules for a
 * heal apply. Only the audit and the expectations about recovery read that copy. The phases of the
 * other expectations stay as they are. A step during a fault is part of that fault. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_PLANNED_H
#define SEVER_CHAOS_CHECK_LIVENESS_PLANNED_H

#include "chaos/check/check.h"

/* Returns whether a single node led at `from_ns`, and the leaders changed before `until_ns`. */
bool planned_has_leader_changed(const struct check_timeline *timeline, uint64_t from_ns,
                                uint64_t until_ns);
/* Sets timeline->marked, which the caller frees. The handovers must be in time order. */
void planned_mark(struct check_timeline *timeline, const uint64_t *handovers_ns, size_t count);
/* Returns whether this expectation asks for those marks. */
bool planned_is_judged(const struct experiment_expectation *expectation);
/* Returns "restart" or "handover" if such a step came at this time, and `otherwise` if none did. */
const char *planned_name_at(const struct check_timeline *timeline, uint64_t at_ns,
                            const char *otherwise);

#endif
