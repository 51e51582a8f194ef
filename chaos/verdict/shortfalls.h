/* Lets the baseline of a control run decide what a run's own baseline has left open. */
#ifndef SEVER_CHAOS_VERDICT_SHORTFALLS_H
#define SEVER_CHAOS_VERDICT_SHORTFALLS_H

#include "chaos/check/audit.h"
#include "chaos/experiment/experiment.h"
#include "chaos/verdict/result.h"

/* These return new values for a run's result: the shortfalls of an expectation, and the numbers of
 * answered and failed requests of one node in the baseline. */
json_t *shortfalls_encode(const struct experiment *experiment, const struct check_result *result);
json_t *shortfalls_encode_rates(const struct experiment *experiment,
                                const struct check_baseline *baseline, size_t node);

/* Makes an expectation with shortfalls pass or fail, unless that baseline cannot tell either. */
void shortfalls_decide(struct result_expectation *item, const json_t *baseline);

#endif
