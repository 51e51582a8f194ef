/* Holds the result of a sweep, and the rules that decide a run and the whole sweep. */
#ifndef SEVER_CHAOS_SWEEP_RESULT_H
#define SEVER_CHAOS_SWEEP_RESULT_H

#include "chaos/sweep/point.h"
#include "chaos/sweep/sweep.h"
#include "chaos/with/with.h"

enum sweep_phase { SWEEP_SETUP, SWEEP_COMMAND, SWEEP_CHECK };
enum { SWEEP_PHASES = SWEEP_CHECK + 1 };

enum sweep_outcome {
    SWEEP_NO_POINT,
    SWEEP_LEFT_OUT,
    SWEEP_NOT_REACHED,
    SWEEP_UNCONFIRMED,
    SWEEP_OK,
    SWEEP_CLEAN_ERROR,
    SWEEP_HANG, /* This and the following are findings. */
    SWEEP_CRASH,
    SWEEP_CHECK_FAILED,
    SWEEP_FAILED, /* It is a clean error under --must-succeed. */
};
enum { SWEEP_OUTCOMES = SWEEP_FAILED + 1 };

struct sweep_cell {
    enum sweep_outcome outcome;
    bool is_inexact; /* The command survived, but the request at the point was not as listed. */
    size_t run;      /* the number of the first run that failed, or 0 */
    char *reason;    /* how that run failed */
    char *tail;      /* its last output, which goes only to the terminal */
};

struct sweep_result {
    const struct with_plan *plan;
    const struct sweep_options *options;
    char *const *words;
    char *directory;
    uint64_t timeouts_ns[SWEEP_PHASES], duration_ns;
    size_t runs;
    struct error error; /* It is set if the sweep ended early. */
    struct sweep_listing listing;
    struct sweep_cell cells[SWEEP_REQUESTS_MAX][SWEEP_FAULTS];
    bool has_stand_in[SWEEP_FAULTS][SWEEP_REQUESTS_MAX]; /* See sweep_point_identify. */
};

const char *sweep_phase_name(enum sweep_phase phase);
const char *sweep_outcome_name(enum sweep_outcome outcome);
bool sweep_is_finding(enum sweep_outcome outcome);
bool sweep_is_survival(enum sweep_outcome outcome);

bool sweep_has_succeeded(const struct with_exit *ending);
/* Returns the status as a shell reports it, or 124 for a hang, as timeout(1) does. */
int sweep_shell_status(const struct with_exit *ending);
enum sweep_outcome sweep_judge_run(const struct with_exit endings[SWEEP_PHASES], bool must_succeed);
/* Appends a clause such as "the check exited with status 1". */
void sweep_append_ending(const struct sweep_result *result, enum sweep_phase phase,
                         const struct with_exit *ending, struct text *out);

/* Returns whether the point was tried, but its request has not got the fault on any connection. */
bool sweep_has_missed(const struct sweep_result *result, struct sweep_point point);

struct sweep_totals {
    size_t of[SWEEP_OUTCOMES], points, survived, findings, inexact;
};
struct sweep_totals sweep_count(const struct sweep_result *result);
/* Returns the verdict, and appends the sentences that say what would prevent a pass. */
enum verdict_outcome sweep_judge(const struct sweep_result *result, struct text *gaps);
void sweep_result_free(struct sweep_result *result);

#endif
