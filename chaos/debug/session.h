/* Connects our standard streams to a command in a stopped guest. agent.h is the other side. */
#ifndef SEVER_CHAOS_DEBUG_SESSION_H
#define SEVER_CHAOS_DEBUG_SESSION_H

#include "chaos/debug/replay.h"

struct session_command {
    pid_t init_pid; /* the init process of a lab node, or 0 */
    const char *directory;
    char **arguments;      /* This list ends with NULL. */
    struct text variables; /* Each one ends with a NUL. */
};

/* Returns whether the command will get a terminal. */
bool session_has_terminal(void);
/* Returns the command's exit status or a negative errno. That is -EPIPE, without a message, if the
 * kernel has ended. */
[[nodiscard]]
int session_run(const struct replay *replay, const struct session_command *command, int abort_fd);

#endif
