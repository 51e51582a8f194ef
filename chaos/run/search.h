/* Runs an experiment with consecutive seeds, several at once, until one fails or until the number
 * of seeds or the time is used up. Each seed runs in a child process. */
#ifndef SEVER_CHAOS_RUN_SEARCH_H
#define SEVER_CHAOS_RUN_SEARCH_H

#include "chaos/run/account.h"

/* Simulates a seed in a child process, and returns the result of totals_describe_run. */
typedef json_t *search_simulate_fn(void *context, uint64_t seed);

enum { SEARCH_REPLAY = -1 };

/* Searches as the context's options specify. If `simulate` is NULL, the runs are real, and their
 * files go below the context's directory. Call account_begin and catch signals first.
 *
 * It enters the summary and the chosen seed into the context's report. If that seed can be
 * simulated again, it returns SEARCH_REPLAY, and the caller does so and closes the context.
 * Otherwise it prints the verdict itself, and returns an enum report_outcome. */
int search_run(struct account *account, search_simulate_fn *simulate, void *context);
/* Refuses options that the experiment can't be searched with. */
int search_check(const struct account *account, struct error *error);

#endif
