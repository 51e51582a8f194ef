/* Starts, watches and stops the private severd of a run, of `sever wrap` or of `sever with`. It has
 * its own process group, so Ctrl-C does not reach it, and it exits when this process does. */
#ifndef SEVER_CHAOS_CLUSTER_SEVERD_H
#define SEVER_CHAOS_CLUSTER_SEVERD_H

#include "chaos/process/process.h"

enum { SEVERD_OPTIONS_MAX = 8, SEVERD_URL_MAX = 128 };

struct severd_setup {
    const char *options[SEVERD_OPTIONS_MAX]; /* Entries that are NULL are skipped. */
    uint64_t seed;
    const char *token;     /* This is also left in our environment, as SEVER_TOKEN. */
    const char *directory; /* the working directory, or NULL for ours */
    const char *log_path;  /* If this is NULL, the log is kept in memory. */
    int input;             /* its standard input, or 0 for /dev/null */
    int abort_fd; /* Once this is readable, the start fails with -ECANCELED. It may be -1. */
};

/* A zeroed struct stands for a severd that was never started. */
struct severd {
    struct process process;
    bool has_log;
    int log_fd;
    char url[SEVERD_URL_MAX]; /* the address of its API */
};

/* Starts severd and waits until it serves its API. Call severd_stop even after a failure. */
[[nodiscard]]
int severd_start(const struct severd_setup *setup, struct severd *severd, struct error *error);
/* Fails with -ECHILD and the last line of the log if severd has exited by itself. */
[[nodiscard]]
int severd_check(struct severd *severd, struct error *error);
/* Sends SIGTERM, and SIGKILL after the timeout. Returns when severd and its lab are gone. */
void severd_stop(struct severd *severd, uint64_t timeout_ns);

#endif
