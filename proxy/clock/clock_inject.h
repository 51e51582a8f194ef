/* Declares the tracer's operations on a thread that it has stopped. If one fails, the thread
 * continues unchanged. */
#ifndef SEVER_CLOCK_INJECT_H
#define SEVER_CLOCK_INJECT_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/clock/vdso/image.h"

/* This is the kernel's ERESTARTSYS, which restarts the call. */
enum { CLOCK_INJECT_RESTART = 512 };

/* Gives a thread at its exec stop the replacement vDSO, and makes it start there. */
void clock_inject_image(pid_t pid, const struct image_config *config);

/* Call this before the signal is delivered. It restarts a system call that the signal interrupted
 * only because of the filter or the tracer. */
void clock_inject_restart(pid_t pid, int signal_number);

/* Returns whether the image currently has to convert the thread's deadlines. The thread need not be
 * stopped. */
bool clock_inject_converts(pid_t pid);
/* If the thread is about to restart a wait that needs conversion, redirects the call to the
 * image. */
void clock_inject_wait(pid_t pid);

#endif
