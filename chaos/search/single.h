/* Runs one seed of an experiment, and the further runs that its verdict needs. */
#ifndef SEVER_CHAOS_SEARCH_SINGLE_H
#define SEVER_CHAOS_SEARCH_SINGLE_H

#include <jansson.h>

#include "chaos/run/run.h"

/* Prints the event log and the verdict, or the reason why the experiment cannot run. */
enum verdict_outcome single_run(const struct run_options *options);
/* Does the same in a child of a planner (children.h), as `sever run --json` would. Except in the
 * simulator, each run of the seed has its own time limit, so the child itself needs none. A failure
 * with one of the `known_causes` (chaos/verdict/causes.h) gets no second run. They may be
 * NULL. */
_Noreturn void single_run_as_child(struct run_options *options, const json_t *known_causes);

#endif
