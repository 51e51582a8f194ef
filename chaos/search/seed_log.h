/* A search logs the result of each seed, so that merge.h can add up several searches.
 *
 * Each line is a JSON object: a header, then the seeds in ascending order, and then a trailer with
 * a checksum of the lines before it. A search that is killed leaves its results without a trailer.
 * The file is not hidden, because CI systems omit hidden files from artifacts. */
#ifndef SEVER_CHAOS_SEARCH_SEED_LOG_H
#define SEVER_CHAOS_SEARCH_SEED_LOG_H

#include "chaos/run/context.h"

#define SEED_LOG_FILE "seeds.jsonl"

struct seed_log {
    FILE *file; /* Without a file, the functions for writing do nothing. */
    uint32_t checksum;
    uint64_t lines;
    json_t *expectations[2]; /* A line omits these two lists if they have not changed. */
    json_t *violations;      /* See upgrade_seed. */
};

struct seed_log_header {
    uint64_t first_seed, started_s;
    json_t *identity; /* See identity.h. */
    struct experiment_draw *draws;
    size_t draw_count;
};
void seed_log_header_free(struct seed_log_header *header);

/* Starts the log if the search has a directory. A log that cannot be written causes a warning. */
struct seed_log seed_log_create(const struct run_context *context);
/* Only a seed that may be shown keeps its logs, explanations and other details. */
void seed_log_add(struct seed_log *log, const struct run_result *result, bool may_be_shown);
/* Closes the log. `stopped` says why the search did not finish, or is NULL. */
void seed_log_finish(struct seed_log *log, const char *stopped);

/* Opens a directory's log. Both structures start zeroed, and are released even after a failure. */
[[nodiscard]]
int seed_log_open(struct seed_log *log, const char *directory, struct seed_log_header *header,
                  struct error *error);
/* Returns 1 with the next result, which the caller frees. At the end, it returns 0 only if the
 * search has finished and the log is intact. */
[[nodiscard]]
int seed_log_read(struct seed_log *log, struct run_result *result, struct error *error);
void seed_log_close(struct seed_log *log);

#endif
