/* The entry point of the checkers. It chooses the checker for a history or for an expectation, and
 * returns the result in one form. `sever run`, `sever sim`, `sever check`, the browser simulator
 * and Maelstrom's lin-kv workload all use it.
 *
 * These functions are pure. They print nothing and keep no state, so several threads may call them
 * at once. */
#ifndef SEVER_CHAOS_CHECK_FINDING_H
#define SEVER_CHAOS_CHECK_FINDING_H

#include "chaos/check/coverage/coverage.h"
#include "chaos/check/txn/txn.h"
#include "chaos/history/file.h"

/* Zeroed settings check on the calling thread within the default limits, and explain nothing. */
struct check_settings {
    /* The transaction checker uses only the memory limit and `stop`. If `steps` is UINT64_MAX, then
     * `stop` alone ends a search. */
    struct check_linearizable_limits limits;
    unsigned width;     /* The columns of an explanation. With 0, none is made. */
    uint64_t origin_ns; /* An explanation shows this time as 0. */
    /* The rest is for check_history. */
    const char *model; /* A valid model's name, or NULL for linearizability. */
    bool has_initial;
    int64_t initial; /* the initial value of each register, counter or account */
    bool negative_balances;
    bool within_leases; /* A lock is held only until its lease runs out. */
};

/* Checks a history by the rules of its kind, and overwrites *finding. The part is changed only if
 * the settings have an initial value. */
void check_history(enum history_kind kind, struct history_part *part,
                   const struct check_settings *settings, struct check_result *finding);

enum check_run_state {
    CHECK_RUN_COMPLETE, /* An expectation passes only if the run exercised it (coverage.h). */
    CHECK_RUN_ONGOING,  /* A pass means that there has been no violation so far. */
    CHECK_RUN_ABORTED, /* The timeline is unknown, so only the history, crashes, roles and logs can fail. */
};
/* Returns whether an aborted run leaves the expectation unchecked. */
bool check_needs_periods(const struct experiment_expectation *expectation);
/* Checks one expectation of a run, and overwrites *finding. */
void check_evaluate(const struct experiment_expectation *expectation, const struct check_run *run,
                    enum check_run_state state, const struct check_settings *settings,
                    struct check_result *finding);

#endif
