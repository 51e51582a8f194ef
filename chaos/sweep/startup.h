/* Starts the application of `--server`. It is ready once it listens on a TCP port. A worker has no
 * port, so it is ready once it has served the command. */
#ifndef SEVER_CHAOS_SWEEP_STARTUP_H
#define SEVER_CHAOS_SWEEP_STARTUP_H

#include "chaos/sweep/runner.h"

/* Starts the server, waits until it is ready, and repeats the command until that succeeds, which
 * also fills its pool. It does nothing if the server is running. With -ECANCELED, the outcome is
 * SWEEP_FAILED if no run has succeeded, and SWEEP_CRASH if the server has exited. */
[[nodiscard]]
int sweep_server_start(struct sweep_runner *runner, struct error *error);

#endif
