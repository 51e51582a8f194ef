/* Gives a program and all its descendants the replacement vDSO (vdso/image.c).
 *
 *     tracer = clock_tracer_start(page);     outside of the node
 *     ... fork, enter the node ...
 *     clock_tracer_join(tracer, insist);     before capabilities are dropped
 *     execve(...);
 *
 * If any step fails, the program can still run, with only the preload library. */
#ifndef SEVER_CLOCK_TRACER_H
#define SEVER_CLOCK_TRACER_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* "library": no tracer is started. "vdso": every join insists, and programs that can't load the
 * library are shifted too. */
#define CLOCK_MEANS_ENVIRONMENT "SEVER_CLOCK"

/* Whether that is "vdso". */
bool clock_tracer_is_asked_for(void);

/* Starts a tracer for the clock page at this absolute path. It is no child of the caller (unless
 * that is a subreaper; of process 1 it is a child that wait() does not see), and ends by itself
 * when nobody is left who has joined it or could. Returns a descriptor for one join, which the
 * caller closes, or -errno. */
int clock_tracer_start(const char *page);

/* Puts the calling thread under the tracer from its next exec on. Without CAP_SYS_ADMIN that needs
 * no_new_privs, which disables set-ID programs and is set only with `insist`. Allocates nothing.
 * Returns 0 or -errno, and returns a negative `tracer` unchanged. */
int clock_tracer_join(int tracer, bool insist);

/* These work like the two functions above, but the tracer also carries out sync and syncfs for the
 * disk that is mounted at `disk` (sync_trap.h). `page` may be NULL. The join needs CAP_SYS_ADMIN,
 * and fails only if those two calls can't be reported. */
int clock_tracer_start_with_disk(const char *page, const char *disk);
int clock_tracer_join_with_disk(int tracer);

/* Whether a join that insists can work here: 0, or -errno with the reason. */
int clock_tracer_try(struct error *error);

#endif
