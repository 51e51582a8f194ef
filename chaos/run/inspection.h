/* Examines the data before the first fault and after each episode (pacing.h), so that a later
 * fault cannot repair the damage or get the blame for it.
 *
 * Theory of operation
 *
 * An inspection stops the load, and waits for the operations in flight. It applies the expectations
 * about values to the history so far, and then waits until the stages of the checks are right
 * (chaos/audit/settling.h). If all is well, the load goes on. Otherwise it stays stopped, so that
 * the final audit finds the same state, and decides the verdict.
 *
 * The keys of `unique-keys` have a check of their own, which needs no pause (audit_spot_check). */
#ifndef SEVER_CHAOS_RUN_INSPECTION_H
#define SEVER_CHAOS_RUN_INSPECTION_H

#include "chaos/audit/audit.h"
#include "chaos/check/data/interim.h"
#include "proxy/base/error.h"

struct run;

struct inspection {
    bool has_counts; /* They cover the time since the previous inspection. */
    struct interim_counts counts;
    bool has_violation;   /* The history alone fails an expectation. */
    bool lacks_aftermath; /* The requests that the check needs after a fault have not come. */
    enum check_settling_state states[AUDIT_STAGES_MAX]; /* what each stage of the audit came to */
};

bool inspection_is_clean(const struct inspection *inspection);

/* Fails if a stage fails its rehearsal. Data that is wrong already ends the timeline. */
[[nodiscard]]
int inspection_precede_faults(struct run *run, struct error *error);
/* Call this while the timeline halts and the cluster serves again. The fault ended at `end_ns`. */
[[nodiscard]]
int inspection_follow_episode(struct run *run, uint64_t end_ns, struct inspection *inspection,
                              struct error *error);
/* Returns whether the final audit has confirmed what an inspection has found. */
bool inspection_is_confirmed(const struct run *run);

#endif
