/* Gives a program, and all that it ever starts, the replaced vDSO (vdso/image.c).
 *
 *     tracer = clock_tracer_start(page);     outside of the node
 *     ... fork, enter the node ...
 *     clock_tracer_join(tracer, insist);     before capabilities are dropped
 *     execve(...);
 *
 * Whatever fails, the program can be run: it then has the preload library alone. */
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

/* From its next exec on, the calling thread is the tracer's. Without CAP_SYS_ADMIN the kernel wants
 * no_new_privs for that, after which set-ID programs gain no rights: that is set only with
 * `insist`. Allocates nothing. 0 or -errno; a negative `tracer` is returned as it is. */
int clock_tracer_join(int tracer, bool insist);

/* Whether a join that insists can work here: 0, or -errno with the reason. */
int clock_tracer_try(struct error *error);

#endif
