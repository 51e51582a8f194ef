/* Declares the tracer's operations on a thread that it has stopped. If one fails, the thread
 * continues unchanged. */
#ifndef SEVER_CLOCK_INJECT_H
#define SEVER_CLOCK_INJECT_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/clock/vdso/image.h"

enum { CLOCK_INJECT_RESTART = 512 }; /* the kernel's ERESTARTSYS: the call is to be made again */

/* Gives a thread at its exec stop the replacement vDSO, and makes it start there. */
void clock_inject_image(pid_t pid, const struct image_orders *orders);

/* It is about to get that signal: a call which that would not have ended without filter and tracer
 * is made again. */
void clock_inject_restart(pid_t pid, int signal_number);

/* Whether its deadlines are the image's to convert just now. It need not be stopped. */
bool clock_inject_converts(pid_t pid);
/* If it is about to restart such a wait, has the image make that call in its place. */
void clock_inject_wait(pid_t pid);

#endif
