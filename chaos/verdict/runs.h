/* Decides which runs one seed needs, and combines their results. A result never changes once its
 * run has ended, and both decisions depend on nothing else:
 *
 *     while ((purpose = verdict_next_run(&runs)) != RUN_NONE)
 *         verdict_add_run(&runs, purpose, perform(purpose));
 *     result = verdict_combine(&runs);
 *
 * chaos/search/single.c performs the runs. */
#ifndef SEVER_CHAOS_VERDICT_RUNS_H
#define SEVER_CHAOS_VERDICT_RUNS_H

#include "chaos/experiment/failure.h"
#include "chaos/verdict/result.h"

#define RUNS_STALLED_DIRECTORY "with+stalls" /* No node can have this name. */
#define RUNS_REPEAT_DIRECTORY "second-run"

/* The runs happen in this order, and each only if it is needed. */
enum run_purpose {
    RUN_FIRST,
    RUN_WITHOUT_STALLS, /* It takes the place of the first run (stalls.h). */
    RUN_REPEAT,         /* It shows whether a failure in virtual time has the same history again. */
    RUN_CONTROL,        /* It has no faults. */
    RUN_BARE_CONTROL,   /* It also has no `run` steps, because these may be faults too. */
    RUN_VARIATIONS,     /* See regression.h. */
    RUN_NONE,
};

/* This is what the decisions need to know about the experiment. */
struct verdict_plan {
    bool is_adopted; /* The nodes outlive the run, so no run can start afresh. */
    bool has_faults;
    bool has_run_steps; /* The control run has those, and the bare one does not. */
    unsigned variations;
    struct experiment_failure recorded;
    const json_t *known_causes; /* A search has seen these already (causes.h). It may be NULL. */
    const char *required; /* If this is set, the variations have to test no other expectation. */
};

struct verdict_runs { /* It starts zeroed, except for the plan. */
    struct verdict_plan plan;
    bool is_done[RUN_NONE];
    struct run_result results[RUN_VARIATIONS];
    /* The `as_recorded` of RUN_REPEAT says whether its history was the same. If it was not, this
     * says what else has differed. */
    struct text differences;
    struct run_result *variations; /* They are in order, and end with the first that has failed. */
    size_t variation_count;
};
void verdict_runs_free(struct verdict_runs *runs);

/* Takes over the result. Variations are added one by one. */
void verdict_add_run(struct verdict_runs *runs, enum run_purpose purpose, struct run_result result);
enum run_purpose verdict_next_run(const struct verdict_runs *runs);
/* Returns a new result from the runs so far. */
struct run_result verdict_combine(const struct verdict_runs *runs);

#endif
