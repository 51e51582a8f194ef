/* Decides which of the shrinker's candidates to run, how often, and which of them to keep. The
 * caller does the runs. */
#ifndef SEVER_CHAOS_NEMESIS_MINIMIZER_H
#define SEVER_CHAOS_NEMESIS_MINIMIZER_H

#include "chaos/nemesis/shrinker.h"

#define MINIMIZER_BEST SIZE_MAX /* in place of a candidate's index */

struct minimizer_attempt {
    size_t candidate;
    uint64_t seed;
};

struct minimizer_tally {
    size_t runs, failures;
};

struct minimizer_batch {
    struct minimizer_attempt *attempts; /* The number of a run is an index into this list. */
    size_t count;
    size_t enough; /* The batch ends after this many failures. SIZE_MAX runs every attempt. */
    struct minimizer_tally tally;
    size_t first_failure; /* It is `count` if no attempt has failed. */
};

/* The caller sets the first group of fields, zeroes the rest, and finally frees batch.attempts. */
struct minimizer {
    struct shrinker *shrinker;
    bool simulated;
    uint64_t budget_ns; /* the virtual time that is left for simulated runs */
    void *context;
    /* Runs the attempts of `batch`, and gives their results to minimizer_take in order. Returns
     * false if the time is up. */
    bool (*run)(void *context);
    /* Is called whenever the shrinker's best experiment has changed. */
    int (*save)(void *context, struct error *error);

    struct minimizer_batch batch;
    struct minimizer_tally original; /* the result of minimizer_measure */
    struct minimizer_tally baseline; /* the same, or that of the single fault that suffices */
    uint64_t runs;                   /* all runs but the repetitions of the result */
    bool cut_short;                  /* The time or the budget has run out. */
};

/* Records the result of the next attempt. Returns false if the batch needs no more. */
bool minimizer_take(struct minimizer *minimizer, bool failed);

/* Returns 1 if it has accepted a single fault, 0 if none suffices, or the error of `save`. */
int minimizer_try_single_faults(struct minimizer *minimizer, struct error *error);
/* Finds out how often the original fails with real processes. */
void minimizer_measure(struct minimizer *minimizer);
/* Accepts candidates until none of them fails any more. Returns 0, or the error of `save`. */
int minimizer_reduce(struct minimizer *minimizer, struct error *error);
/* Counts how often the result fails with real processes. If that is too rare, it goes back to an
 * earlier result. Returns 0, or the error of `save`. */
int minimizer_confirm(struct minimizer *minimizer, struct minimizer_tally *tally,
                      struct error *error);
/* Runs the best experiment `count` times. Simulated seeds count up from its own plus `skip`. */
struct minimizer_tally minimizer_repeat(struct minimizer *minimizer, unsigned skip, size_t count);

#endif
