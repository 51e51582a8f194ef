/* The worker is the tracer process (clock_tracer.c) that handles threads. It allocates nothing. */
#ifndef SEVER_CLOCK_WORKER_H
#define SEVER_CLOCK_WORKER_H

#include <linux/seccomp.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/clock/vdso/image.h"

struct clock_passed_call { /* See clock_tracer_start_watched. */
    struct seccomp_notif call;
    char path[PATH_MAX]; /* the clock page for an exec, or the disk for a sync */
};

struct clock_worker {
    int listener; /* the seccomp filter's notification descriptor */
    struct image_config config;
    bool forced;      /* Programs are shifted even if they cannot load the library. */
    const char *disk; /* where the node's disk is mounted, or NULL */
    int table_fd;     /* the memory of the node's access_table.h, or 0 */

    int watcher; /* Unless this is 0, the calls arrive on this socket. */
                 /* The remaining members are private to the worker. */
    int signals;
    struct access_table *table;
    struct seccomp_notif *call; /* the last notification, shared with replacement workers */
    uint8_t *marks;             /* indexed by thread ID */
    /* Several threads may be between their exec and its stop, each with a page of its own. */
    struct clock_passed_call *passed;
    unsigned passed_count;
};

/* Acquires all resources that the worker needs. SIGCHLD must be blocked. Returns false on
 * failure. */
bool clock_worker_prepare(struct clock_worker *self);

/* Attaches to the process as a test, and detaches again. Returns 0 or -errno. */
[[nodiscard]]
int clock_worker_try(pid_t pid);

/* Runs until no process uses the filter. If the worker is killed, another fork can take over. */
void clock_worker_run(struct clock_worker *self);

#endif
