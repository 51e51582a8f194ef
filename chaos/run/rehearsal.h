/* A cluster that fails to start under faults has a defect only if it does start without them. A run
 * with the key `startup` therefore first starts a copy of its cluster without any fault. */
#ifndef SEVER_CHAOS_RUN_REHEARSAL_H
#define SEVER_CHAOS_RUN_REHEARSAL_H

#include "chaos/run/context.h"

/* Calls `start` in a child process, because a lab may change the user namespace for good. There,
 * the context has no `startup`, and a subdirectory that is kept only if `start` fails. */
int rehearsal_run(struct run_context *context, int (*start)(void *argument, struct error *error),
                  void *argument, struct error *error);

#endif
