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

[[nodiscard]]
int lab_thread_create(struct lab_thread **thread, struct error *error);
/* Calls lab_thread_stop, runs `last` on the thread, and joins the thread. Accepts NULL. */
void lab_thread_destroy(struct lab_thread *thread, lab_thread_function last, void *context);

/* --- for the control thread --- */

/* Starts a work item. The previous one must have requested its last call. */
void lab_thread_begin(struct lab_thread *thread, lab_thread_function work, void *context);
/* Returns a descriptor that is readable while a call is pending. The descriptor never changes. */
int lab_thread_fd(const struct lab_thread *thread);
/* Returns whether a call is pending, without a lock or a system call. */
bool lab_thread_has_call(const struct lab_thread *thread);
/* Runs the pending call. Returns false if there is none. */
bool lab_thread_serve(struct lab_thread *thread);
/* Refuses further calls and work items, and waits for the running work item to finish. */
void lab_thread_stop(struct lab_thread *thread);

/* --- for work items --- */

/* Runs `call` on the control thread and waits for it. Returns false without running it if severd is
 * shutting down. */
bool lab_thread_call(struct lab_thread *thread, lab_thread_function call, void *context);
/* Returns false once severd is shutting down. Long work items should check this regularly. */
bool lab_thread_is_active(struct lab_thread *thread);
/* Runs `work` whenever `fd` is readable and the thread is idle. Pass -1 to stop watching. */
void lab_thread_watch(struct lab_thread *thread, int fd, lab_thread_function work, void *context);

#endif
