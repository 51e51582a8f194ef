/* What a run asks of the engine of a container: of Docker's API at a socket, which podman serves
 * too, or of the command `podman`. Calls block, for a minute at most. */
#ifndef SEVER_CHAOS_LAB_ENGINE_H
#define SEVER_CHAOS_LAB_ENGINE_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/error.h"

enum { ENGINE_TEXT_MAX = 128 };

struct engine_container {
    char engine[ENGINE_TEXT_MAX]; /* "unix:PATH" or "podman"; "": it is no container */
    char id[ENGINE_TEXT_MAX];
    char name[ENGINE_TEXT_MAX];
};

enum engine_verb { ENGINE_INSPECT, ENGINE_KILL, ENGINE_PAUSE, ENGINE_UNPAUSE, ENGINE_START };

struct engine_state {
    pid_t pid; /* 0: it does not run */
    int exit_code;
    bool paused;
    bool ephemeral; /* it is removed when it ends */
};

/* "runs", "is paused" or "has ended". */
const char *engine_describe(const struct engine_state *state);
/* Does it, and tells how the container is then. -EIO with the engine's own words. */
int engine_do(const struct engine_container *container, enum engine_verb verb,
              struct engine_state *state, struct error *error);

#endif
