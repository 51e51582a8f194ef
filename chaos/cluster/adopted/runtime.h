/* Inspects and changes the containers of a run. Each request to the runtime blocks for at most a
 * minute. */
#ifndef SEVER_CHAOS_CLUSTER_ADOPTED_RUNTIME_H
#define SEVER_CHAOS_CLUSTER_ADOPTED_RUNTIME_H

#include "proxy/wire/runtime_call.h"

struct runtime_container {
    char runtime[RUNTIME_NAME_MAX]; /* This is "" if the node is not a container. */
    char id[RUNTIME_NAME_MAX];
    char name[RUNTIME_NAME_MAX];
    char node[RUNTIME_NAME_MAX]; /* its name in the experiment */
};

enum runtime_verb { RUNTIME_INSPECT, RUNTIME_KILL, RUNTIME_PAUSE, RUNTIME_UNPAUSE, RUNTIME_START };

struct runtime_state {
    pid_t pid; /* This is 0 if the container is not running. */
    int exit_code;
    bool paused;
    bool ephemeral; /* The runtime removes the container when it ends. */
};

/* Returns "runs", "is paused" or "has ended". */
const char *runtime_describe(const struct runtime_state *state);
/* Applies the verb and then reads the container's state. Returns 0, or -EIO with the runtime's
 * explanation. */
[[nodiscard]]
int runtime_do(const struct runtime_container *container, enum runtime_verb verb,
               struct runtime_state *state, struct error *error);
/* Appends to a log what the container has printed since that time of day, or else a line that says
 * why that is not available. */
void runtime_save_log(const struct runtime_container *container, int64_t since_ns, int log_fd);

#endif
