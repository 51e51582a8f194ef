/* Implements the health check for a container whose only program is severd. */
#ifndef SEVER_DAEMON_HEALTH_H
#define SEVER_DAEMON_HEALTH_H

#include "proxy/base/error.h"
#include "proxy/daemon/options.h"

/* Returns 0 if a control API responds, even to ask for a token, or else -errno. If the options have
 * no address, that of the container's own severd counts too. */
[[nodiscard]]
int health_check(const struct options *options, struct error *error);

#endif
