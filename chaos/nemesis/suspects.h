/* Ranks the faults of a failed run by how likely each is to have caused the failure. */
#ifndef SEVER_CHAOS_NEMESIS_SUSPECTS_H
#define SEVER_CHAOS_NEMESIS_SUSPECTS_H

#include "chaos/experiment/experiment.h"

/* This is what the run has recorded about one step for which suspects_is_fault is true. */
struct suspect_facts {
    bool had_no_effect;
    bool is_late;     /* It took effect after the violation, even if it was due before. */
    bool names_nodes; /* The user chose its nodes by name, so their roles probably do not matter. */
};

/* These only decide the order of the attempts. A wrong clue costs runs, and all may be zero. */
struct suspect_clues {
    uint64_t failure_ns;         /* The violation is dated at this time of the timeline. */
    struct suspect_facts *facts; /* They are in the order of the timeline. */
    size_t fact_count;
};

struct suspect {
    size_t step;
    uint64_t distance_ns; /* The fault ended this long before the failure. */
    bool is_unlikely;     /* It had no effect, or it came after the failure. */
    bool names_nodes;
};

/* Returns whether the step neither ends a fault nor runs a command without a name. */
bool suspects_is_fault(const struct experiment_step *step);
/* Returns the fault that the step with this index ends, or that index itself if there is none. */
size_t suspects_find_owner(const struct experiment *experiment, size_t index);
/* Returns an allocated array, in which the likeliest comes first. It omits the steps that end a
 * fault, and also the commands unless `includes_commands` is set. */
struct suspect *suspects_rank(const struct experiment *experiment,
                              const struct suspect_clues *clues, bool includes_commands,
                              size_t *count);

#endif
