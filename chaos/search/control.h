/* A control run repeats an experiment without its faults, to tell a broken test from a failure of
 * the system. chaos/verdict/verdict.h has the rules. If it only has to judge silent links, it also
 * kills the clients that the first run has left down.
 *
 * A real control run works in a private view of the user's directories, as they were before the
 * first run. A guest has a view of its own, so neither of its runs leaves anything behind. */
#ifndef SEVER_CHAOS_SEARCH_CONTROL_H
#define SEVER_CHAOS_SEARCH_CONTROL_H

#include "chaos/process/private_view.h"
#include "chaos/run/context.h"
#include "chaos/verdict/runs.h"

/* Fills in the facts of the plan that concern control runs, and prepares the zeroed view. Call it
 * before the first run. */
void control_prepare(const struct run_context *context, struct verdict_plan *plan,
                     struct private_view *view);
/* Does the control run for this result in a child process. A bare one has no `run` steps. */
struct run_result control_run(struct run_context *context, struct private_view *view,
                              const struct run_result *failed, bool is_bare);
/* Removes the files of the control run, unless the final result refers to them. */
void control_clean_up(const struct run_context *context);

#endif
