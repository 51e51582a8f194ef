/* Lets the baseline of a control run decide what a run's own baseline has left open. */
#ifndef SEVER_CHAOS_VERDICT_SHORTFALLS_H
#define SEVER_CHAOS_VERDICT_SHORTFALLS_H

#include "chaos/check/audit.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/record.h"
#include "chaos/verdict/result.h"

/* These return new values for a run's result: the shortfalls of an expectation, and the numbers of
 * answered and failed requests of one node in the baseline. */
json_t *shortfalls_encode(const struct experiment *experiment, const struct check_result *result);
json_t *shortfalls_encode_rates(const struct experiment *experiment,
                                const struct check_baseline *baseline, size_t node);
/* Adds the links that a control run has to watch for this expectation. */
void shortfalls_add_silent_links(const struct experiment *experiment,
                                 const struct result_expectation *expectation,
                                 struct check_silent_links *links);
/* Returns the names of the nodes whose absence may explain the silent links, or NULL, and sets the
 * time of their loss. It sets `has_others` if another shortfall needs the control run too. */
const json_t *shortfalls_find_left_down(const struct run_result *result, uint64_t *at_ns,
                                        bool *has_others);
/* Makes a baseline excuse all silent links. */
void shortfalls_forget_links(json_t *baseline);
/* Returns the keys of the baseline that describe the links from this node. */
json_t *shortfalls_encode_links(const struct experiment *experiment,
                                const struct check_baseline *baseline, size_t node);

/* Makes an expectation with shortfalls pass or fail, unless that baseline cannot tell either. */
void shortfalls_decide(struct result_expectation *item, const json_t *baseline);

/* Returns the baseline's `repeatable_commands`, or NULL. It maps the name of each command that was
 * tried again after a success to whether it worked. */
json_t *shortfalls_encode_commands(const struct nemesis_record *records, size_t count);
/* If a control run has to try this named command, returns the name of the node on which it first
 * worked, and sets the time of that step. Returns NULL otherwise. */
const char *shortfalls_find_command(const struct run_result *result, const char *name,
                                    uint64_t *at_ns);

#endif
