/* Stops a server on SIGTERM and SIGINT. */
#ifndef COMMON_NET_SIGNALS_H
#define COMMON_NET_SIGNALS_H

#include <signal.h>

#include "proxy/io/loop.h"

/* SIGTERM and SIGINT set *flag and wake the loop; SIGPIPE is ignored. For one server a process. */
void signals_catch(volatile sig_atomic_t *flag, struct loop *loop);

#endif
