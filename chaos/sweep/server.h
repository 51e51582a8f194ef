/* Runs the application of `--server`, and the runs of a sweep against it.
 *
 * Only the server is in the lab. The setup, the command and the check reach it through its
 * published port, so their own connections to the services get no faults and are no points. */
#ifndef SEVER_CHAOS_SWEEP_SERVER_H
#define SEVER_CHAOS_SWEEP_SERVER_H

#include "chaos/sweep/runner.h"

/* Starts the server, waits until it listens, and repeats the command until that succeeds, which
 * also fills its pool. It does nothing if the server is running. */
int sweep_server_start(struct sweep_runner *runner, struct error *error);
void sweep_server_stop(struct sweep_runner *runner);
/* Works like sweep_runner_run. After a fault or an error, the outcome includes the recovery. */
int sweep_server_run(struct sweep_runner *runner, struct error *error);
/* Repeats a control run, and counts the requests that follow the command. */
int sweep_server_count_later_requests(struct sweep_runner *runner, size_t *count,
                                      struct error *error);

#endif
