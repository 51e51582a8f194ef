/* Turns the observations of a run into one finding for each expectation, by the rules of verdict.h.
 * It needs no JSON, so that the browser's simulator can use it too. */
#ifndef SEVER_CHAOS_VERDICT_JUDGE_H
#define SEVER_CHAOS_VERDICT_JUDGE_H

#include "chaos/check/finding.h"
#include "chaos/experiment/cluster_mode.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/observations.h"
#include "chaos/verdict/suspect.h"

/* The conclusions that were drawn from the observations. */
struct verdict_findings {
    struct check_result *results; /* Each expectation has one. This is NULL before the check. */
    size_t result_count;
    struct text explanation; /* It explains the first failure that has a counterexample. */
    size_t reason_at;        /* The explanation's closing reason begins here, unless this is 0. */
    struct text warnings;    /* Each is one line. They do not change the verdict. */
    struct test_suspect *suspects;
    size_t suspect_count;
    bool lacks_fault_kind; /* The only run error is that a kind of random fault had no effect. */
    char run_error[1024];  /* It says why the run could not be done, or is empty. */
    char run_error_summary[1024]; /* If the run error has details, this is the part before them. */
};
void verdict_findings_free(struct verdict_findings *verdicts);
/* Records the run error, unless there already is one that a search cannot excuse. */
void verdict_set_run_error(struct verdict_findings *findings, const struct error *error);

struct judge {
    const struct experiment *experiment;
    const struct observations *observed;
    struct verdict_findings *findings;
    /* Finds the lines of the nodes' logs that match a pattern. */
    void (*search_logs)(const void *context, const char *pattern, struct check_log_search *search);
    const void *context;
    enum cluster_mode mode;
};

/* Adds the results, the explanation and the warnings to the findings. The run must have a history.
 * Several threads may call this at once, each with its own findings. */
void judge_run(const struct judge *judge, const struct check_settings *settings);
/* Applies the rules about the run as a whole to a checker's result, without using the findings. */
void judge_qualify(const struct judge *judge, const struct experiment_expectation *expectation,
                   struct check_result *result);
/* Returns whether the step prevents a pass, because it failed or had no effect. */
bool judge_step_blocks(const struct experiment *experiment, const struct observations *observed,
                       const struct nemesis_record *record);

/* Adds a suspect, whose reason is made from the format. */
void judge_suspect(struct verdict_findings *findings, struct test_suspect suspect,
                   const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Adds the clients, commands and checks that have failed. judge_run calls this last. */
void judge_find_suspects(const struct judge *judge);
/* Returns whether the step is a check or a `run`, and has succeeded on all its nodes. */
bool judge_command_has_succeeded(const struct nemesis_record *record);
/* Returns the `id` that such a step has as a suspect, which is the same in the control run. */
uint64_t judge_step_id(const struct observations *observed, const struct nemesis_record *record);
/* Returns the kind of harm (enum expectation_subject) that a failure means in this run. */
uint64_t judge_subject(const struct experiment_expectation *expectation,
                       const struct observations *observed);
/* Returns the parts of the test on which a failure of the expectation depends. */
uint64_t judge_dependencies(const struct experiment_expectation *expectation);

/* Returns whether the step is an attempt at a named command whose failure would not matter. */
bool judge_command_may_fail(const struct experiment *experiment,
                            const struct observations *observed,
                            const struct nemesis_record *record);
/* Returns whether a service has exited with status 0 when a fault may have caused that. */
bool judge_finished_after_fault(const struct observations *observed, size_t node);

#endif
