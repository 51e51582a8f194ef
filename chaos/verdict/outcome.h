/* The outcome of a run, a search or a suite, which is also the exit status of `sever`. */
#ifndef SEVER_CHAOS_VERDICT_OUTCOME_H
#define SEVER_CHAOS_VERDICT_OUTCOME_H

enum verdict_outcome {
    VERDICT_PASS = 0,
    VERDICT_FAIL = 1,
    VERDICT_CANNOT_RUN = 2,
    VERDICT_UNKNOWN = 3,
};
enum { VERDICT_OUTCOMES = VERDICT_UNKNOWN + 1 };

const char *verdict_outcome_name(enum verdict_outcome outcome); /* "pass", ... "cannot run" */

#endif
