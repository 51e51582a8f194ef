/* The entry point of the checkers. It chooses the checker for a history or for an expectation, and
 * returns the result in one form. `sever run`, `sever sim`, `sever check`, the browser simulator
 * and Maelstrom's lin-kv workload all use it.
 *
 * These functions are pure. They print nothing and keep no state, so several threads may call them
 * at once. */
#ifndef SEVER_CHAOS_CHECK_FINDING_H
#define SEVER_CHAOS_CHECK_FINDING_H

#include "chaos/check/coverage.h"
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
    int64_t initial; /* of each register, counter or account */
    bool negative_balances;
};

struct check_finding {
    enum check_verdict verdict;
    struct text summary;     /* One line, such as "12 operations, key k1". */
    struct text reason;      /* It says why the history does not pass. */
    struct text explanation; /* The lines that explain a failure. */
    struct text models;      /* The strongest models that the transactions satisfy. */
    size_t *evidence;        /* The indexes of the operations that show a failure. */
    size_t evidence_count;
    struct check_log_place log;
    bool explained;      /* The evidence belongs together and is what the explanation describes. */
    bool tested;         /* A history of registers or strings could have shown a violation. */
    const char *counted; /* "operations" or "transactions" */
    size_t count;
    const char *model;
    char key[HISTORY_KEY_MAX]; /* It is empty if there is no key to name. */
};
void check_finding_free(struct check_finding *finding);
/* Returns the sentence that ends the explanation of a failure of linearizability and sets *length,
 * or returns NULL if there is none. */
const char *check_finding_why(const struct check_finding *finding, size_t *length);

/* Checks a history by the rules of its kind, and overwrites *finding. The part is changed only if
 * the settings have an initial value. */
void check_history(enum history_kind kind, struct history_part *part,
                   const struct check_settings *settings, struct check_finding *finding);

enum check_run_state {
    CHECK_RUN_COMPLETE, /* An expectation passes only if the run exercised it (coverage.h). */
    CHECK_RUN_ONGOING,  /* A pass means that there has been no violation so far. */
    CHECK_RUN_ABORTED, /* The timeline is unknown, so only the history, crashes, roles and logs can fail. */
};
/* Checks one expectation of a run, and overwrites *finding. */
void check_evaluate(const struct experiment_expectation *expectation, const struct check_run *run,
                    enum check_run_state state, const struct check_settings *settings,
                    struct check_finding *finding);

#endif
