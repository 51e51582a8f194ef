/* The result of one run. Every report is rendered from it, and it is what a run hands to a search,
 * a suite, shrinking, or the host of its guest or pod. Its JSON form is what --json prints.
 *
 * A result does not store its outcome, which verdict_of_run derives. It starts zeroed, which is
 * unknown, and owns all its members. A new member needs one row in a table of result.c. */
#ifndef SEVER_CHAOS_VERDICT_RESULT_H
#define SEVER_CHAOS_VERDICT_RESULT_H

#include <jansson.h>

#include "chaos/check/result.h"
#include "chaos/verdict/suspect.h"

struct result_violation { /* See struct check_violation. */
    struct text kind;
    int64_t status;
    /* The time counts from the start of the workload, and is negative before it. */
    int64_t time_ns;
    struct text node;
    struct text message;
    struct text signature; /* Violations with the same cause have the same one (causes.h). */
    json_t *faults;        /* These are suspected (chaos/report/blame.h). It may be NULL. */
    uint64_t sample, blocking_steps, other_checks;
    bool is_covered;
};
struct result_violation result_violation_copy(const struct result_violation *violation);
/* Returns a new object. */
json_t *result_violation_encode(const struct result_violation *violation);
void result_violation_free(struct result_violation *violation);

struct result_expectation {
    struct text text;
    bool is_checked;
    enum check_verdict verdict;
    enum check_cause cause;
    struct text summary, log;
    struct text headline; /* Whoever rewrites the summary must clear this short form of it. */
    bool has_violation;   /* Only a failure has one. In JSON, it has the member `kind`. */
    /* If a control run may turn this result into a failure, its time and node are set already. */
    struct result_violation violation;
    json_t *shortfalls; /* A control run can decide these (shortfalls.h), unless this is NULL. */
    json_t *evidence;   /* These are indexes into the history. */
    bool is_explained;
    bool may_be_overload;  /* See stalls.h. */
    bool is_implied;       /* The file does not list it, and its faults are not random. */
    uint64_t subject;      /* an enum expectation_subject */
    uint64_t dependencies; /* the parts of the test that must work for a failure to count */
    bool doubts_client, needs_baseline, is_waived, may_be_race; /* See struct check_result. */
};

struct result_variations { /* See regression.h. Without variations, this is all zero. */
    uint64_t planned, runs, passes, failures;
    uint64_t recorded_runs, recorded_failures;
    bool has_doubt;        /* A variation could not run, or the system did not serve in it. */
    struct text directory; /* This variation has decided the verdict. */
    struct text summary;
};

struct run_result {
    struct text name, directory;
    uint64_t seed;
    struct text again, real; /* These commands repeat the run, the second without simulation. */
    bool is_model, is_virtual;
    struct result_expectation *expectations;
    size_t expectation_count;
    /* An expectation shows only one crash. These differ from all that are shown, and from each
     * other. Each is a failure of `no node crashes`, with only a summary and a violation. */
    struct result_expectation *other_crashes;
    size_t other_crash_count;
    struct text run_error;         /* It says why the run shows nothing. */
    struct text run_error_summary; /* If the error quotes a log, this is the error alone. */
    enum check_cause run_error_cause;
    struct text blocking_steps; /* Each line is a step that failed or had no effect. */
    struct text warnings;       /* Each is one line. They do not change the verdict. */
    uint64_t operations, operations_never_begun, faults_without_effect, leader_changes;
    uint64_t duration_ns;
    bool is_complete;         /* The timeline and the audit were played to their end. */
    bool lost_without_fault;  /* The rehearsal missed writes, so no step was played. */
    bool has_lost_data;       /* The audit has found that. */
    bool ends_in_outage;      /* The cluster should have served at the end, and did not. */
    bool was_refused;         /* This control run did not begin, for lack of a private view. */
    bool saw_leftovers;       /* The files of this control run were not as before the first run. */
    bool drew_unsynced_start; /* The seed chose `synced_start: false`, and a node lost power. */
    uint64_t crashes, thread_stalls;
    uint64_t quorum_exits; /* These crashes had a status in `minority_exit`. */
    /* This describes the first segmentation fault, or else the first crash by an abort, or else the
     * first other crash without such a status. */
    struct text worst_crash;
    bool has_segfault, has_abort; /* No busy machine explains a crash of these kinds. */
    uint64_t failover;            /* an enum failover */
    struct check_conditions conditions;
    struct test_suspect *suspects;
    size_t suspect_count;
    json_t *succeeded_steps; /* This has the suspect's `id` of each check and `run` that did. */
    json_t *faults;          /* the number of faults of each kind */
    json_t *drawn;           /* the place of each drawn value in its variable's list, or NULL */

    struct result_variations variations;
    bool is_different_failure; /* The run has failed, but not as its file records. */

    /* These lines are only printed. */
    struct text overview;      /* They come before the expectations. */
    struct text explanation;   /* It explains the first failure that has a counterexample. */
    struct text client_output; /* This is the last output of external clients. */
    struct text environment;   /* They say how a guest differed from the host. */
    struct text notes;         /* They follow the verdict, and each begins with a label. */
    bool has_page;             /* The directory has report.html. */

    /* These may be NULL. chaos/doc/SEVER.md and VIRTUAL.md describe them. */
    json_t *baseline, *control, *audit, *searched, *shrunk, *digests;
    json_t *record, *as_recorded, *repeatable, *changed_inputs;
};
void run_result_free(struct run_result *result);
struct run_result run_result_copy(const struct run_result *result);

/* Returns a new object. */
json_t *run_result_encode(const struct run_result *result);
/* Reads such an object. A missing field stays zeroed. */
struct run_result run_result_decode(const json_t *object);

/* Records a run error, unless there already is one that a search cannot excuse. */
void run_result_set_error(struct run_result *result, const char *message);
/* Turns the lines of `environment` into warnings. */
void run_result_show_environment(struct run_result *result);
/* Returns the reason for the verdict "cannot run". */
const char *run_result_describe_error(const struct run_result *result);
/* Returns the expectation that has this text, or NULL. */
const struct result_expectation *run_result_find(const struct run_result *result, const char *text);
/* Returns that expectation only if it has failed. A NULL text selects the first that has. */
const struct result_expectation *run_result_find_failure(const struct run_result *result,
                                                         const char *text);

#endif
