/* Does one further run of a seed in a child process, with a time limit of its own. */
#ifndef SEVER_CHAOS_SEARCH_REPEAT_H
#define SEVER_CHAOS_SEARCH_REPEAT_H

#include "chaos/run/context.h"

/* Calls `work` in the child. The progress line begins with `activity`, unless that is NULL. */
struct run_result repeat_in_child(struct run_context *context, const char *activity,
                                  struct run_result (*work)(void *argument), void *argument);
/* Removes a subdirectory of the run's directory. */
void repeat_discard(const struct run_context *context, const char *name);

/* Runs the context's experiment again in virtual time, and compares the history with `record`, as
 * RUN_REPEAT in chaos/verdict/runs.h describes. Its files are kept only if the history differs. */
struct run_result repeat_history(struct run_context *context, json_t *record,
                                 struct text *differences);

#endif
