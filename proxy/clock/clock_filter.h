/* This seccomp filter reports a node's execs and the waits of static programs to the tracer.
 * It can also report sync and syncfs (sync_trap.h). */
#ifndef SEVER_CLOCK_FILTER_H
#define SEVER_CLOCK_FILTER_H

#include <stdbool.h>

enum { CLOCK_FILTER_CLOCK = 1, CLOCK_FILTER_SYNC = 2 }; /* what the filter reports */

/* Puts it on the calling thread and all that descends from it, for good. Returns the descriptor
 * that the notifications are read from, or -errno: -EACCES without CAP_SYS_ADMIN or no_new_privs,
 * -EBUSY below another filter that has a listener, -ENOSYS on this processor or kernel. */
int clock_filter_install(unsigned parts);

/* Returns whether a call ignores signals between the read of its notification and the response. */
bool clock_filter_holds_calls(void);

/* Whether it is a system call that the filter reports when it has a deadline of the wall clock. */
bool clock_filter_is_wait(long number);

#endif
