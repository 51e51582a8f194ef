/* A control run repeats an experiment without its faults, to tell a broken test from a failure of
 * the system. chaos/verdict/verdict.h has the rules. */
#ifndef SEVER_CHAOS_SEARCH_CONTROL_H
#define SEVER_CHAOS_SEARCH_CONTROL_H

#include "chaos/run/context.h"

bool control_is_needed(const struct run_context *context);
/* Does the run in a child process, and amends the context's result. */
void control_run(struct run_context *context);

#endif
