/* Decides which of the shrinker's candidates to run, how often, and which of them to keep. The
 * caller does the runs. */
#ifndef SEVER_CHAOS_NEMESIS_MINIMIZER_H
#define SEVER_CHAOS_NEMESIS_MINIMIZER_H

#include "chaos/nemesis/shrinker.h"

#define MINIMIZER_BEST SIZE_MAX /* in place of a candidate's index */

struct minimizer_attempt {
    size_t candidate;
    uint64_t seed;
    bool is_control; /* The candidate runs without its faults. */
    bool is_varied;  /* Its times are shifted (variation.h). */
    bool is_branch;  /* It runs as a branch of the original run (branch.h). */
};

struct minimizer_tally {
    size_t runs, failures;
};

/* The caller sets the first group of fields, zeroes the rest, and finally calls minimizer_free. */
struct minimizer {
    struct shrinker shrinker;
    bool is_deterministic; /* See struct cluster_mode_type. */
    bool is_slow;       /* The deterministic runs use real programs, so few seeds can be tried. */
    uint64_t budget_ns; /* the virtual time that is left for deterministic runs */
    void *context;
    /* Runs the attempts of the batch, and gives their results to minimizer_take in order. Returns
     * false if the time is up. */
    bool (*run)(void *context);

    struct minimizer_attempt *attempts; /* The number of a run is an index into this batch. */
    size_t count;
    size_t enough; /* The batch ends after this many failures. SIZE_MAX runs every attempt. */
    struct minimizer_tally tally; /* the results of the current batch */
    uint64_t failing_seed;        /* the seed of the latest attempt that failed */
    bool is_bisecting; /* The batch only locates a fault, and none of it will be accepted. */

    struct minimizer_tally original; /* how often the original failed, if that was measured */
    struct minimizer_tally baseline; /* the same for the starting point of minimizer_reduce */
    size_t cut_version;      /* This version is the original without what follows its failure. */
    size_t baseline_version; /* In virtual time, the baseline was measured on this version. */
    const struct experiment_step *branch; /* The version with these steps has failed as a branch. */
    uint64_t variations;                  /* the number of variations that were planned so far */
    uint64_t runs;                        /* all runs but the repetitions of the result */
    bool reproduced;    /* The shrinker's best experiment has been seen to fail. */
    bool cut_short;     /* The time or the budget has run out. */
    uint64_t run_limit; /* If it is not 0, minimizer_reduce stays within this many runs. */
    struct minimizer_tally repetitions; /* These have confirmed a result within that limit. */
    uint64_t isolation_runs;            /* The last fault was removed after this many runs. */
    bool is_controlled;                 /* The best experiment has been run without its faults. */
};
void minimizer_free(struct minimizer *minimizer);

/* Returns a shallow copy of an attempt's experiment. The caller frees only its `steps`. */
struct experiment minimizer_experiment(const struct minimizer *minimizer, size_t number);
/* Records the result of an attempt, unless an earlier one has had none because it was cancelled.
 * Returns false if the batch needs no more. */
bool minimizer_take(struct minimizer *minimizer, size_t number, bool failed);

/* In virtual time, drops everything after the violation, and then tries the likeliest fault alone.
 * Returns whether that one suffices. Call this before the other functions. */
bool minimizer_cut(struct minimizer *minimizer, const struct suspect_clues *clues);
/* Returns false if the failure needs a fault, but the original also fails without its faults. */
bool minimizer_check_original(struct minimizer *minimizer);
/* Runs the original a few times, until it fails. */
void minimizer_reproduce(struct minimizer *minimizer);
/* Removes faults by branching off the original run in virtual time. Returns false if that run does
 * not repeat any more. */
bool minimizer_omit(struct minimizer *minimizer);
/* Narrows the faults down by bisection. Returns whether a single one suffices. */
bool minimizer_isolate(struct minimizer *minimizer, const struct suspect_clues *clues);
/* Finds out how often the variations of the best experiment fail with real programs. */
void minimizer_measure(struct minimizer *minimizer);
/* Accepts candidates until none of them fails any more. */
void minimizer_reduce(struct minimizer *minimizer);
/* Counts how often the result's variations fail, or its other seeds in the simulator. If that is
 * too rare with real programs, it goes back to an earlier result. */
struct minimizer_tally minimizer_confirm(struct minimizer *minimizer);

#endif
