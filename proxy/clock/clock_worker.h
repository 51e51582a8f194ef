/* The worker is the tracer process (clock_tracer.c) that handles threads. It allocates nothing. */
#ifndef SEVER_CLOCK_WORKER_H
#define SEVER_CLOCK_WORKER_H

#include <linux/seccomp.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/clock/vdso/image.h"

struct clock_worker {
    int listener; /* of the filter */
    struct image_orders orders;
    bool anyway;      /* a program that needs the library and can't have it is shifted, too */
    const char *disk; /* where the node's disk is mounted, or NULL */

    /* Its own. */
    int signals;
    struct seccomp_notif *call; /* the last one read; shared with the worker's successors */
    uint8_t *marks;             /* by thread id */
};

/* Takes all that running needs, with SIGCHLD blocked. False if there is not enough. */
bool clock_worker_prepare(struct clock_worker *self);

/* Attaches to the process and lets it go: 0 or -errno. */
int clock_worker_try(pid_t pid);

/* Until nobody is under the filter. If this is killed, another fork can go on. */
_Noreturn void clock_worker_run(struct clock_worker *self);

#endif
