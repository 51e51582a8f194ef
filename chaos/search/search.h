/* Runs an experiment with consecutive seeds, several at once, until one fails or until the number
 * of seeds or the time is used up. Each seed runs in a child process. */
#ifndef SEVER_CHAOS_SEARCH_SEARCH_H
#define SEVER_CHAOS_SEARCH_SEARCH_H

#include "chaos/run/context.h"

/* Searches as the context's options specify. If `simulate` is NULL, the runs are real, and their
 * files go below the context's directory. Call run_context_begin and catch signals first.
 *
 * It enters the summary and the chosen seed into the context's report. If that seed can be
 * simulated again, it returns RUN_REPLAY_SEED, and the caller does so and closes the context.
 * Otherwise it prints the verdict itself, and returns an enum verdict_outcome. */
int search_run(struct run_context *context, run_simulate_fn *simulate, void *argument);

#endif
