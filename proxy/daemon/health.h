/* Implements the health check for a container whose only program is severd. */
#ifndef SEVER_DAEMON_HEALTH_H
#define SEVER_DAEMON_HEALTH_H

#include "proxy/base/error.h"

/* Whether a control API answers at this address, be it that it wants a token. 0 or -errno. */
int health_check(const char *listen, struct error *error);

#endif
