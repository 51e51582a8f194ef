/* Decides when a cluster must make progress. Random faults overlap, and no system can be expected
 * to make progress under all of them. An overloaded machine can also prevent it. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_PROGRESS_H
#define SEVER_CHAOS_CHECK_LIVENESS_PROGRESS_H

#include "chaos/check/checker.h"

/* A real fault may take effect this long before its period begins. */
#define PROGRESS_MARGIN_NS (100 * NS_PER_MS)
/* Availability is required only after the cluster has had this long to elect a leader. */
#define PROGRESS_SETTLING_NS (2 * NS_PER_S)

/* The faults of a run. Link faults that last for the whole run, such as the delay between two
 * regions, belong to the baseline instead, unless the run has no other fault. */
struct progress_faults {
    bool exist;
    uint64_t begin_ns, end_ns; /* The first began and the last ended at these times. */
    unsigned lasting;          /* This many link faults belong to the baseline. */
};
struct progress_faults progress_find_faults(const struct check_timeline *timeline);
/* Does the same, but counts the lasting link faults like any others. */
struct progress_faults progress_find_all_faults(const struct check_timeline *timeline);
bool progress_has_fault(const struct progress_faults *faults, const struct check_period *period);
/* Returns whether all faults have ended, although restarted nodes may not respond yet. */
bool progress_is_quiet(const struct progress_faults *faults, const struct check_period *period);

/* Returns the nodes that a step has left down for good, if the others have to serve. */
node_set progress_find_lost(const struct check_timeline *timeline);
/* Returns when the last fault ended: 0 if there was none, HISTORY_NEVER if it never did. The loss
 * of such a node ends as soon as it has happened. */
uint64_t progress_last_heal_ns(const struct check_timeline *timeline);

/* Returns until when the faults from this period on cannot have held up a recovery that may take
 * `within_ns`. Such faults have met no traffic yet, or add a negligible delay. */
uint64_t progress_find_harm_ns(const struct check_timeline *timeline,
                               const struct check_period *first, uint64_t within_ns);

/* Returns when `length_ns` will have passed since `from_ns`, or HISTORY_NEVER. Times with a fault
 * other than a delay do not count. */
uint64_t progress_add_calm_time(const struct check_timeline *timeline, uint64_t from_ns,
                                uint64_t length_ns);

/* A window is a maximal sequence of periods with the same requirement. */
struct progress_window {
    const struct check_period *first;
    uint64_t begin_ns, end_ns;
    size_t next; /* the period at which the search goes on; 0 at first */
};

/* Returns whether the node belongs to a majority that can work undisturbed. */
bool progress_is_in_majority(const struct check_period *period, size_t node);

/* Returns whether the node was certainly a member during the whole interval. */
bool progress_is_member(const struct check_timeline *timeline, size_t node, uint64_t from_ns,
                        uint64_t until_ns);

/* Finds the next window in which the same nodes form a majority that at most delays disturb. */
bool progress_next_majority(const struct check_timeline *timeline, struct progress_window *window);
/* Returns whether the whole interval lies in one window of the node on the given side. */
bool progress_window_covers(const struct check_timeline *timeline, size_t node, bool minority,
                            uint64_t from_ns, uint64_t until_ns);

/* Returns for how long the machine stalled within the interval. */
uint64_t progress_stalled_ns(const struct check_timeline *timeline, uint64_t from_ns,
                             uint64_t until_ns);
/* These two always return false unless checker->excuses_stalls is set.
 *
 * The first returns whether stalls may be the reason why the cluster was late throughout the
 * interval. They are not if they were short compared with the deadline, or if the cluster had the
 * whole deadline before, between or after them, unless they recurred throughout the run. They
 * never explain a delay that is many times longer than they were. */
bool progress_stalls_explain(const struct checker *checker, uint64_t from_ns, uint64_t until_ns);
/* The second returns whether the interval overlaps a stall or the settling time after one. */
bool progress_meets_stall(const struct checker *checker, uint64_t from_ns, uint64_t until_ns);

#endif
