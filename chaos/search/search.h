/* Runs an experiment with consecutive seeds, several at once, until one fails or until the number
 * of seeds or the time is used up. Each seed runs in a child process. */
#ifndef SEVER_CHAOS_SEARCH_SEARCH_H
#define SEVER_CHAOS_SEARCH_SEARCH_H

#include "chaos/run/context.h"

struct totals;

/* Searches as the options specify, and prints the verdict. */
enum verdict_outcome search_run(const struct run_options *options);

/* Runs one seed in a child process. */
typedef struct run_result search_seed_fn(struct run_context *context, uint64_t seed);
/* Searches in a started context. Returns the result of the seed that stands for the search, with
 * the summary in its `searched` and at the end of its `notes`. If `run_seed` is NULL, each seed
 * is a real run with its own directory. */
struct run_result search_seeds(struct run_context *context, search_seed_fn *run_seed);

/* Another command can run a search, and decide which failure ends it. */
struct search_caller {
    void *context;
    /* This receives each seed that counts. If it returns true, the search ends, and keeps the
     * seed's files. */
    bool (*take)(void *context, const struct run_result *result);
    /* This may be NULL. It first receives each seed that has run beside others. If it returns true,
     * those are cancelled, and the seed runs again alone. The search then goes on as before. */
    bool (*doubts)(void *context, const struct run_result *result);
    void (*show_progress)(void *context, const char *line);
};
/* Searches with real programs, and writes the search's reports, but prints no verdict. It sets
 * *result as search_seeds does. The caller catches signals. */
[[nodiscard]]
int search_for_caller(const struct run_options *options, const struct search_caller *caller,
                      struct run_result *result, struct error *error);

/* Adds that summary to a result. `reason` is NULL if the seeds alone have decided the verdict. */
void search_summarize(struct run_context *context, const struct totals *totals, uint64_t first_seed,
                      const char *reason, struct run_result *result);
/* Writes the JUnit file and the page for the context's result, and prints it. */
enum verdict_outcome search_publish(struct run_context *context);

#endif
