/* The result of one of the many runs that a search, a suite or shrinking makes. */
#ifndef SEVER_CHAOS_REPORT_RUN_RESULT_H
#define SEVER_CHAOS_REPORT_RUN_RESULT_H

#include "chaos/report/report.h"

struct run_result {
    uint64_t number; /* Runs are numbered from 0, in the order in which they were started. */
    enum verdict_outcome outcome;
    /* The object that --json prints. If the run crashed, hung or could not be started, the outcome
     * is VERDICT_CANNOT_RUN, and the field "obstacle" says what happened. */
    json_t *verdict;
    bool cancelled;     /* The run was cut short on purpose. */
    struct text errors; /* what the run wrote to standard error */
    uint64_t took_ns;
};
void run_result_free(struct run_result *result);

/* Returns the text of the expectation `wanted` if it has failed, and otherwise NULL. If `wanted` is
 * NULL, it returns the first expectation that has failed. */
const char *run_result_find_failure(const json_t *verdict, const char *wanted);
/* Returns the entry of "expectations" that has this text, or NULL. */
const json_t *run_result_find_expectation(const json_t *verdict, const char *text);
/* Returns whether a run did not pass only because its random faults tested too little. */
bool run_result_is_excusable(const json_t *verdict);
/* Returns the reason for the verdict "cannot run". */
const char *run_result_obstacle(const json_t *verdict);
/* Returns whether two messages differ only in their numbers, such as those of nodes and ports. */
bool run_result_texts_match(const char *a, const char *b);

/* Adds the run's warnings to a JSON array of limited size, unless it has matching ones. */
void run_result_collect_warnings(const json_t *verdict, json_t *warnings);
void run_result_append_warnings(const json_t *warnings, const char *indent, struct text *out);

#endif
