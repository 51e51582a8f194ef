/* Runs the variations of a regression test. chaos/verdict/regression.h has the rules. */
#ifndef SEVER_CHAOS_SEARCH_VARIATIONS_H
#define SEVER_CHAOS_SEARCH_VARIATIONS_H

#include "chaos/run/context.h"
#include "chaos/verdict/runs.h"

/* Returns how many variations may follow a run with these options. */
unsigned variations_count(const struct experiment *experiment, const struct run_options *options);
/* Fills in the facts of the plan that concern variations. The plan borrows from the experiment. */
void variations_prepare(const struct run_context *context, struct verdict_plan *plan);
/* Runs them until one fails, and adds their results. The conditions of children.h apply. With
 * `shares_files`, they run one at a time, so that none overwrites the failed one's report. */
void variations_run(struct run_context *context, struct verdict_runs *runs, bool shares_files);

#endif
