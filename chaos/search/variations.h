/* Runs the variations of a regression test. chaos/verdict/regression.h has the rules. */
#ifndef SEVER_CHAOS_SEARCH_VARIATIONS_H
#define SEVER_CHAOS_SEARCH_VARIATIONS_H

#include "chaos/run/context.h"

/* Returns how many variations may follow a run with these options. */
unsigned variations_count(const struct experiment *experiment, const struct run_options *options);
/* Returns whether the result of the context's run calls for them. */
bool variations_are_needed(const struct run_context *context);
/* Runs them until one fails, and amends the result. The conditions of children.h apply. */
void variations_run(struct run_context *context);

#endif
