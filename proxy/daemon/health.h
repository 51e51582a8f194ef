/* Implements the health check for a container whose only program is severd. */
#ifndef SEVER_DAEMON_HEALTH_H
#define SEVER_DAEMON_HEALTH_H

#include "proxy/base/error.h"

/* Returns 0 if a control API responds at this address, even to ask for a token, or else -errno. */
int health_check(const char *listen, struct error *error);

#endif
