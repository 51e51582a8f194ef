/* Makes this process exit when the process that started it does. */
#ifndef SEVER_DAEMON_PARENT_H
#define SEVER_DAEMON_PARENT_H

#include <sys/types.h>

#include "proxy/base/error.h"

/* Requests SIGTERM when the parent exits. `starter` is the expected parent, or 0 if it is unknown.
 * Returns -ESRCH if the parent has already exited. */
[[nodiscard]]
int parent_follow(pid_t starter, struct error *error);

#endif
