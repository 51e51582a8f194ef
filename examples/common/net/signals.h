/* Stops a server on SIGTERM and SIGINT. */
#ifndef COMMON_NET_SIGNALS_H
#define COMMON_NET_SIGNALS_H

#include <signal.h>

#include "proxy/io/loop.h"

/* Makes SIGTERM and SIGINT wake the loop and set *flag to 1, or to 2 from the second signal on.
 * SIGPIPE is ignored. A process can do this for only one server. */
void signals_catch(volatile sig_atomic_t *flag, struct loop *loop);

#endif
