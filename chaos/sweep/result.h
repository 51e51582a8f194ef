/* Holds the result of a sweep, and the rules that decide a run and the whole sweep. */
#ifndef SEVER_CHAOS_SWEEP_RESULT_H
#define SEVER_CHAOS_SWEEP_RESULT_H

#include "chaos/sweep/point.h"
#include "chaos/sweep/sweep.h"
#include "chaos/with/with.h"

enum sweep_phase { SWEEP_SETUP, SWEEP_COMMAND, SWEEP_CHECK, SWEEP_SERVER };
enum { SWEEP_PHASES = SWEEP_SERVER + 1 };

enum sweep_outcome {
    SWEEP_NO_POINT,
    SWEEP_LEFT_OUT,
    SWEEP_NOT_REACHED,
    SWEEP_UNCONFIRMED,
    SWEEP_OK,
    SWEEP_ERROR, /* The command has failed in an orderly way. */
    SWEEP_HANG,  /* This and the following are findings. */
    SWEEP_CRASH,
    SWEEP_CHECK_FAILED,
    SWEEP_NO_RECOVERY,
    SWEEP_FAILED, /* It is an error under --must-succeed. */
};
enum { SWEEP_OUTCOMES = SWEEP_FAILED + 1 };

struct sweep_cell {
    enum sweep_outcome outcome;
    bool is_inexact; /* The command survived, but the request at the point was not as listed. */
    bool is_proven;  /* The whole server has exited, which needs no confirmation. */
    size_t run;      /* the number of the first run that failed, or 0 */
    char *reason;    /* how that run failed */
    char *tail;      /* its last output, which goes only to the terminal */
    char *signature; /* the reason and that output, without what varies between runs */
    char *log;       /* the file that shows the failure */
    size_t error;    /* the place of its error among the result's, counted from 1, or 0 */
    uint64_t duration_ns; /* A run that survived has taken this long, with its recovery. */
    /* A server has needed these faults before, in order to fail. */
    struct sweep_point *earlier;
    size_t earlier_count;
};

/* These runs have ended with the same status and the same error. */
struct sweep_error {
    struct text signature, text;
    size_t run; /* The logs of this one are kept. */
};

struct sweep_result {
    const struct with_plan *plan;
    const struct sweep_options *options;
    char *const *words;
    char *directory;
    uint64_t timeouts_ns[SWEEP_PHASES], duration_ns;
    uint64_t usual_ns; /* The setup, the command and the check take this long without faults. */
    size_t runs;
    struct error error;       /* It is set if the sweep ended early. */
    struct error write_error; /* It is set if the files of the result could not be written. */
    bool has_lab;
    size_t later_requests;      /* A server has sent these after the command had ended. */
    bool awaits_later_requests; /* They count as the command's. */
    size_t warm_up_runs; /* Unless this is 0, the listing is that of a server after so many runs. */
    bool has_given_up;   /* The command seems to have ended by a time limit of its own. */
    struct text notes;   /* These sentences say what the final tests could not show. */
    bool lacks_final_tests;  /* They were left out or cut short. */
    bool has_failed_task;    /* The last of them has failed a background request. */
    unsigned background;     /* They count as a test of these services, by background work. */
    struct sweep_cell final; /* It holds a finding of those tests (ending.h). */
    const char *final_test;  /* such as "after the last point" */
    struct sweep_error *errors;
    size_t error_count;
    struct sweep_listing listing;
    struct sweep_cell cells[SWEEP_REQUESTS_MAX][SWEEP_FAULTS];
    bool has_stand_in[SWEEP_FAULTS][SWEEP_REQUESTS_MAX]; /* See sweep_point_identify. */
};

const char *sweep_phase_name(enum sweep_phase phase);
/* Returns the name for JSON. The text calls an error just that, because Sever cannot know whether
 * it is a clean one. */
const char *sweep_outcome_name(enum sweep_outcome outcome);
bool sweep_is_finding(enum sweep_outcome outcome);
bool sweep_is_survival(enum sweep_outcome outcome);

bool sweep_has_succeeded(const struct with_exit *ending);
/* Returns the status as a shell reports it, or 124 for a hang, as timeout(1) does. */
int sweep_shell_status(const struct with_exit *ending);
/* Returns whether the status or the last error of a command looks like a timeout of its own. */
bool sweep_has_given_up(const struct with_exit *ending, const char *last_error);
enum sweep_outcome sweep_judge_run(const struct with_exit endings[SWEEP_PHASES], bool must_succeed);
/* Appends a clause such as "the check exited with status 1". */
void sweep_append_ending(const struct sweep_result *result, enum sweep_phase phase,
                         const struct with_exit *ending, struct text *out);

/* Returns whether the point was tried, but its request has not got the fault on any connection. */
bool sweep_has_missed(const struct sweep_result *result, struct sweep_point point);

/* Returns the services that the user has named, but to which no request is listed. */
unsigned sweep_find_unlisted_services(const struct sweep_result *result);

struct sweep_totals {
    size_t of[SWEEP_OUTCOMES], points, survived, findings, inexact;
};
struct sweep_totals sweep_count(const struct sweep_result *result);
/* Returns the verdict, and appends the sentences that say what would prevent a pass. */
enum verdict_outcome sweep_judge(const struct sweep_result *result, struct text *gaps);
void sweep_cell_free(struct sweep_cell *cell);
/* Forgets the outcomes of all points. */
void sweep_result_clear(struct sweep_result *result);
void sweep_result_free(struct sweep_result *result);

#endif
