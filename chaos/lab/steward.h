/* The process that does to containers what a run wants, and undoes it when the run is over, also
 * after kill -9: what it has paused goes on, and what it has killed is started. */
#ifndef SEVER_CHAOS_LAB_STEWARD_H
#define SEVER_CHAOS_LAB_STEWARD_H

#include <stddef.h>

#include "chaos/lab/engine.h"

/* Returns the descriptor that leads to it, or -errno. Call with one thread, before process_init and
 * before any namespace is entered. */
int steward_start(struct error *error);
/* As engine_do, and fails unless the container is then as the verb wants it. node: the same number
 * for the same container, below EXPERIMENT_NODES_MAX. -ECANCELED as soon as abort_fd is readable,
 * which it has to stay. */
int steward_ask(int steward, int abort_fd, size_t node, const struct engine_container *container,
                enum engine_verb verb, struct engine_state *state, struct error *error);
/* Waits until all is undone, and closes the descriptor. Of what can't be, one error is told. */
int steward_end(int steward, struct error *error);

#endif
