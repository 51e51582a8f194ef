/* Runs the pieces of a job in parallel on worker threads. */
#ifndef SEVER_CHAOS_RUN_WORKERS_H
#define SEVER_CHAOS_RUN_WORKERS_H

#include <stddef.h>

enum { WORKERS_MAX = 16 };

/* The cores that this process may use, WORKERS_MAX at most. */
unsigned workers_count(void);
/* Calls piece(argument, i) once for each i below count, on that many threads at most, this one
 * among them, and returns when all are done. context: unsigned *, how many. */
void workers_each(void *context, size_t count, void (*piece)(void *argument, size_t i),
                  void *argument);

#endif
