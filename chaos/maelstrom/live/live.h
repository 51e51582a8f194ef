/* This module runs a test in real time, with a process for each node. */
#ifndef SEVER_CHAOS_MAELSTROM_LIVE_LIVE_H
#define SEVER_CHAOS_MAELSTROM_LIVE_LIVE_H

#include "chaos/maelstrom/maelstrom.h"

struct maelstrom_live_setup {
    const struct maelstrom_options *options;
    char *const *arguments; /* of each node, as process_start takes them */
    const char *logs;       /* the directory for NODE.log, absolute */
    int logs_fd;            /* the same directory, open; its path may be renamed during the test */
    int stop_fd;            /* when it is readable the test ends, as crashed */
    void (*log)(void *context, const char *line); /* the context is not its own */
};

/* Returns a test that is over, for the caller to judge and destroy; no process is left. When a node
 * has crashed it, *log_tail gets the end of its standard error. Call process_init first, and
 * ignore SIGPIPE. */
struct maelstrom *maelstrom_live_run(const struct maelstrom_live_setup *setup,
                                     struct text *log_tail);

#endif
