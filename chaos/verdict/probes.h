/* Checks an expectation about the probes. */
#ifndef SEVER_CHAOS_VERDICT_PROBES_H
#define SEVER_CHAOS_VERDICT_PROBES_H

#include "chaos/check/finding.h"
#include "chaos/verdict/judge.h"

/* Works like check_evaluate. Each probe must meet the expectation by itself, and the finding is
 * that of the worst one. It has evidence only if the probes are the report's history. */
void probe_verdicts_evaluate(const struct judge *judge,
                             const struct experiment_expectation *expectation,
                             const struct check_timeline *timeline,
                             const struct check_settings *settings, struct check_result *finding);
void probe_verdicts_warn_of_throttling(const struct judge *judge);

#endif
