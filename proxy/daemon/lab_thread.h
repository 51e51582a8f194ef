/* This thread talks to the lab's supervisor, so that the control thread never waits for it.
 *
 * Theory of operation. A work item is a function that this thread runs to completion, which may
 * take seconds. To access the control thread's data, it requests a call and waits until that
 * thread's loop has run it (lab_thread_serve). The two threads therefore never use the same data at
 * once, and the work reads like single-threaded code. Between work items, the thread watches one
 * descriptor, whose events start work of their own.
 *
 * The supervisor dies with this thread (lab/lab.h), so the thread runs until severd exits. */
#ifndef SEVER_DAEMON_LAB_THREAD_H
#define SEVER_DAEMON_LAB_THREAD_H

#include <stdbool.h>

#include "proxy/base/error.h"

struct lab_thread;
typedef void (*lab_thread_function)(void *context);

int lab_thread_create(struct lab_thread **thread, struct error *error);
/* Settles, runs the last work, and ends the thread when that is done. NULL is fine. */
void lab_thread_destroy(struct lab_thread *thread, lab_thread_function last, void *context);

/* --- for the control thread --- */

/* One at a time: the work begun before must have asked for its last call. */
void lab_thread_begin(struct lab_thread *thread, lab_thread_function work, void *context);
/* Readable when a call is wanted, the same as long as the thread is there. */
int lab_thread_fd(const struct lab_thread *thread);
/* Whether a call is wanted; costs nothing. */
bool lab_thread_waits(const struct lab_thread *thread);
/* Runs the call that is wanted, if one is: true. */
bool lab_thread_serve(struct lab_thread *thread);
/* No call is taken any more, and no work begun; returns when what runs has ended. */
void lab_thread_settle(struct lab_thread *thread);

/* --- for the work --- */

/* Has the control thread run the call, and waits for that. False: it was not run, for severd ends.
 */
bool lab_thread_ask(struct lab_thread *thread, lab_thread_function call, void *context);
/* Whether severd does not end: work that takes long looks now and then. */
bool lab_thread_goes_on(struct lab_thread *thread);
/* Runs `work` whenever the descriptor is readable between works; -1: watches nothing. */
void lab_thread_watch(struct lab_thread *thread, int fd, lab_thread_function work, void *context);

#endif
