/* What a run asks of the engine of a container: of Docker's API at a socket, which podman serves
 * too, or of the command `podman`. Calls block, for a minute at most. */
#ifndef SEVER_CHAOS_CLUSTER_RUNTIME_H
#define SEVER_CHAOS_CLUSTER_RUNTIME_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/error.h"

enum { RUNTIME_TEXT_MAX = 128 };

struct runtime_container {
    char runtime[RUNTIME_TEXT_MAX]; /* "unix:PATH" or "podman"; "": it is no container */
    char id[RUNTIME_TEXT_MAX];
    char name[RUNTIME_TEXT_MAX];
};

enum runtime_verb { RUNTIME_INSPECT, RUNTIME_KILL, RUNTIME_PAUSE, RUNTIME_UNPAUSE, RUNTIME_START };

struct runtime_state {
    pid_t pid; /* 0: it does not run */
    int exit_code;
    bool paused;
    bool ephemeral; /* it is removed when it ends */
};

/* "runs", "is paused" or "has ended". */
const char *runtime_describe(const struct runtime_state *state);
/* Does it, and tells how the container is then. -EIO with the engine's own words. */
int runtime_do(const struct runtime_container *container, enum runtime_verb verb,
               struct runtime_state *state, struct error *error);

#endif
