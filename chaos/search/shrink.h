/* Shrinks a failed run to a small experiment in which the same expectation fails. */
#ifndef SEVER_CHAOS_SEARCH_SHRINK_H
#define SEVER_CHAOS_SEARCH_SHRINK_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

struct shrink_setup {
    const char *directory;
    const char *expectation; /* NULL selects the lead of the earliest cause. */
    uint64_t time_ns;        /* 0 selects the default. */
    unsigned jobs;           /* 0 selects the default. */
    bool quiet;              /* suppresses the progress lines */
    bool protects_files;     /* as in struct run_options */
    /* If this is set, it receives the progress lines instead, and is called often. */
    void (*show_progress)(void *context, const char *line);
    void *context;
};

/* Shrinks the run, and writes shrunk.yaml whenever it finds a smaller experiment. Returns the
 * object that `sever shrink --json` prints, or NULL after it has printed an error. The caller must
 * have no other threads, and must have called signals_open. A signal ends the work early. */
json_t *shrink_run(const struct shrink_setup *setup);
void shrink_print(const json_t *summary);

#endif
