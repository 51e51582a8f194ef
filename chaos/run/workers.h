/* Runs the pieces of a job in parallel on worker threads. */
#ifndef SEVER_CHAOS_RUN_WORKERS_H
#define SEVER_CHAOS_RUN_WORKERS_H

#include <stddef.h>

enum { WORKERS_MAX = 16 };

/* Returns the number of cores that this process may use, up to WORKERS_MAX. */
unsigned workers_count(void);
/* Calls piece(argument, i) once for each i below count, and returns when all calls have finished.
 * `context` points to an unsigned limit on the threads, which includes the calling thread. */
void workers_each(void *context, size_t count, void (*piece)(void *argument, size_t i),
                  void *argument);

#endif
