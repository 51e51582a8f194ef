/* The cleanup process acts on containers for a run. When the run ends, even by kill -9, it resumes
 * the containers that it paused and starts those that it killed. */
#ifndef SEVER_CHAOS_CLUSTER_CLEANUP_PROCESS_H
#define SEVER_CHAOS_CLUSTER_CLEANUP_PROCESS_H

#include <stddef.h>

#include "chaos/cluster/runtime.h"

/* Returns the descriptor that leads to it, or -errno. Call with one thread, before process_init and
 * before any namespace is entered. */
int cleanup_process_start(struct error *error);
/* Works like runtime_do, but fails unless the container reaches the requested state. `node`
 * identifies the container and is below EXPERIMENT_NODES_MAX. Returns -ECANCELED as soon as
 * abort_fd is readable, which it must remain. */
int cleanup_process_ask(int cleanup_process, int abort_fd, size_t node,
                        const struct runtime_container *container, enum runtime_verb verb,
                        struct runtime_state *state, struct error *error);
/* Waits until all changes are undone, and closes the descriptor. Only one failure is reported. */
int cleanup_process_end(int cleanup_process, struct error *error);

#endif
