/* Proposes smaller variants of a failing experiment, in the manner of delta debugging (Zeller and
 * Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
 *
 * The shrinker runs nothing. The caller tries the candidates in their order, accepts the first one
 * that still fails, and asks again. A sweep ends when no remaining candidate fails. */
#ifndef SEVER_CHAOS_NEMESIS_SHRINKER_H
#define SEVER_CHAOS_NEMESIS_SHRINKER_H

#include "chaos/check/check.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/suspects.h"

/* A candidate is the best experiment with one change. */
struct shrinker_change {
    enum {
        SHRINKER_CONTROL, /* removes all faults */
        /* The next three select from the ranked suspects, and apply only to the original. */
        SHRINKER_SINGLE,         /* keeps one suspect in a short run */
        SHRINKER_SUSPECTS,       /* keeps a range of them at their own times */
        SHRINKER_NAMED_SUSPECTS, /* does the same without replacing names with roles */
        SHRINKER_COMPOUND,       /* keeps the steps of one compound fault in a short run */
        SHRINKER_OMIT,           /* removes faults and their ends, as a branch can (branch.h) */
        SHRINKER_VARY,           /* makes the variation whose seed is `from` */
        SHRINKER_ALL_ROLES,      /* replaces all names of nodes with roles */
        SHRINKER_CUT_END,
        SHRINKER_REMOVE,
        SHRINKER_CUT_TIME,
        SHRINKER_ROLES,
        SHRINKER_SEEDS, /* leaves the torn and damaged sectors to the seed of a real run */
        SHRINKER_RATE,
        SHRINKER_CLIENTS,
        SHRINKER_KEYS,
        SHRINKER_ROUND,
    } kind;
    uint64_t size, from; /* in steps or in nanoseconds, depending on the kind */
    bool changes_faults; /* It removes faults or replaces names with roles. */
};

struct shrinker {
    /* These are the original and then every accepted candidate. Each owns only its `steps`. */
    struct experiment *versions;
    size_t version_count;
    struct experiment best;          /* a shallow copy of one of the versions */
    struct shrinker_change *changes; /* those that are left in this sweep */
    size_t count;
    struct experiment_group **by_role; /* for each original step: "leader / rest", or NULL */
    uint64_t fault_min_ns;
    bool pins_commands; /* The `run` and `check` steps are a part of the test, and must stay. */
    bool keeps_load;    /* The verdict depends on the duration and the load, so they must stay. */
    bool needs_fault;   /* A failure without faults would show only that the test is wrong. */
    struct suspect *suspects;
    size_t suspect_count, likely_count;
    uint64_t failure_ns; /* It is 0 if the time of the failure is unknown. */
    size_t late_step;    /* This is the original's first fault after the failure, or 0. */
    uint64_t end_ns;     /* Unless this is 0, SHRINKER_OMIT also ends the run here. */
};

/* The experiment must outlive the shrinker. The roles are those of the failing run, in time order
 * and with times from the start of the workload. They tell which node led at each step. No
 * candidate cuts a fault down to less than `fault_min_ns`, although it may remove the fault. Nor
 * does it cut out less than a twentieth of that time, which would only remove a safety margin. */
struct shrinker shrinker_create(const struct experiment *experiment, const struct check_role *roles,
                                size_t role_count, uint64_t fault_min_ns);
void shrinker_free(struct shrinker *shrinker);

/* Begins a sweep over all candidates for the best experiment so far. */
void shrinker_begin_sweep(struct shrinker *shrinker);
/* Sets late_step and end_ns from the clues, unless they lack the time of the failure. */
void shrinker_plan_cut(struct shrinker *shrinker, const struct suspect_clues *clues);
/* Fills in the suspects, which are steps of the original. */
void shrinker_rank(struct shrinker *shrinker, const struct suspect_clues *clues);
/* Replaces the sweep with this one change. Returns false if the result would not be valid. */
bool shrinker_propose(struct shrinker *shrinker, struct shrinker_change change);
/* Turns a candidate into its control run, which has only the pinned steps. */
void shrinker_remove_faults(const struct shrinker *shrinker, struct experiment *candidate);
/* Returns whether the duration and the workload are the same. */
bool shrinker_has_same_load(const struct experiment *a, const struct experiment *b);
/* Counts the steps that are not pinned. */
size_t shrinker_count_faults(const struct shrinker *shrinker, const struct experiment *candidate);
/* Returns a shallow copy of a candidate. The caller frees its `steps` and nothing else. */
struct experiment shrinker_apply(const struct shrinker *shrinker,
                                 const struct shrinker_change *change);
/* Makes a candidate the best experiment, with the seed that made it fail. The sweep continues with
 * the changes that came after this one, which are numbered from 0 again. */
void shrinker_accept(struct shrinker *shrinker, size_t index, uint64_t seed);

/* Makes a copy of the original the best experiment again. The other versions remain. */
void shrinker_start_over(struct shrinker *shrinker);

/* Returns the change that keeps only the compound fault with this step, or one whose size is 0. */
struct shrinker_change shrinker_find_compound(const struct shrinker *shrinker, size_t step);

#endif
