/* The cleanup process acts on containers for a run. When the run ends, even by kill -9, it resumes
 * the containers that it paused and starts those that it killed. Then it saves the log of each
 * container that it was asked about, as NODE/log in the run's directory. */
#ifndef SEVER_CHAOS_CLUSTER_ADOPTED_CLEANUP_PROCESS_H
#define SEVER_CHAOS_CLUSTER_ADOPTED_CLEANUP_PROCESS_H

#include <stddef.h>

#include "chaos/cluster/adopted/runtime.h"

/* This holds the result of a node's request from its arrival until it is collected. */
struct cleanup_result {
    bool has_arrived;
    struct runtime_state state;
    struct error error;
};

/* Starts the cleanup process, and returns the socket to it or a negative errno. Call this while
 * there is only one thread, before process_init, and before entering any namespace. */
[[nodiscard]]
int cleanup_process_start(int directory_fd, struct error *error);
/* Sends a request, and does not wait for it. `node` identifies the container and is below
 * EXPERIMENT_NODES_MAX. Collect the result before you send another request for that node. */
void cleanup_process_send(int cleanup_process, size_t node,
                          const struct runtime_container *container, enum runtime_verb verb);
/* Returns the result of the node's request as runtime_do would, but fails unless the container has
 * reached the requested state. `results` has one entry for each node. Unless it `waits`, it returns
 * -EAGAIN while the request is under way. It returns -ECANCELED as soon as abort_fd is readable,
 * which it must remain. */
[[nodiscard]]
int cleanup_process_collect(int cleanup_process, int abort_fd, struct cleanup_result *results,
                            size_t node, bool waits, struct runtime_state *state,
                            struct error *error);
/* Waits until all changes are undone, and closes the descriptor. Only one failure is reported. */
[[nodiscard]]
int cleanup_process_end(int cleanup_process, struct error *error);

#endif
