/* This module runs a test in real time, with a process for each node. */
#ifndef SEVER_CHAOS_MAELSTROM_LIVE_LIVE_H
#define SEVER_CHAOS_MAELSTROM_LIVE_LIVE_H

#include "chaos/maelstrom/maelstrom.h"

struct maelstrom_live_setup {
    const struct maelstrom_options *options;
    char *const *arguments; /* every node's command, as process_start takes it */
    const char *logs;       /* the directory for NODE.log, absolute */
    int logs_fd;            /* the same directory, open; its path may be renamed during the test */
    int stop_fd;            /* The test aborts when this becomes readable. */
    void (*log)(void *context, const char *line); /* It must not use `context`. */
};

/* Runs a test to its end and stops all processes. The caller checks and destroys the result. If a
 * node aborted the test, *log_tail receives the end of its standard error. Call process_init first,
 * and ignore SIGPIPE. */
struct maelstrom *maelstrom_live_run(const struct maelstrom_live_setup *setup,
                                     struct text *log_tail);

#endif
