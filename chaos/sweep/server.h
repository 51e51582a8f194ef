/* Runs the application of `--server`, and the runs of a sweep against it.
 *
 * Only the server is in the lab. The setup, the command and the check reach it through its
 * published port, so their own connections to the services get no faults and are no points. */
#ifndef SEVER_CHAOS_SWEEP_SERVER_H
#define SEVER_CHAOS_SWEEP_SERVER_H

#include "chaos/sweep/runner.h"

#define SWEEP_SUSPICION_NS (3 * NS_PER_S) /* After this time, a baseline is worth its cost. */

/* Starts the server, waits until it listens, and repeats the command until that succeeds, which
 * also fills its pool. It does nothing if the server is running. */
int sweep_server_start(struct sweep_runner *runner, struct error *error);
void sweep_server_stop(struct sweep_runner *runner);
/* Works like sweep_runner_run. After a fault or an error, the outcome includes the recovery. */
int sweep_server_run(struct sweep_runner *runner, struct error *error);
/* Repeats a control run, and counts the requests that follow the command. It then watches
 * the idle server for background tasks. */
int sweep_server_count_later_requests(struct sweep_runner *runner, size_t *count,
                                      struct error *error);

/* ending.c and background.c build their tests from these, which fail if the server exits. */

/* Returns how long the server may take to recover. */
uint64_t sweep_server_find_patience_ns(const struct sweep_runner *runner);
/* Adds one run without faults to the series. */
int sweep_server_sample(struct sweep_runner *runner, struct sweep_series *series,
                        struct error *error);
/* Notes the background tasks for this long, or until all awaited ones have been seen. */
int sweep_server_idle(struct sweep_runner *runner, uint64_t time_ns, struct error *error);
/* Waits without a recording of its own. With `has_load`, it first does one run. */
int sweep_server_wait(struct sweep_runner *runner, uint64_t time_ns, bool has_load,
                      struct error *error);
/* Completes an empty series, awaits the tasks, and sets the outcome to ok or no recovery. */
int sweep_server_await_series(struct sweep_runner *runner, struct sweep_series series,
                              struct error *error);
/* Fails a request of the command, without judging the result. */
int sweep_server_inject(struct sweep_runner *runner, struct sweep_point point, struct error *error);
/* Fails the request of a background task if it comes within this time. */
int sweep_server_fail_task(struct sweep_runner *runner, const struct sweep_task *task,
                           uint64_t wait_ns, struct error *error);
/* Resets all connections to the services, and counts them. The caller removes the faults. */
int sweep_server_reset(struct sweep_runner *runner, size_t *count, struct error *error);
/* Makes a crash the outcome if the server has exited, and otherwise returns `code`. */
int sweep_server_notice_exit(struct sweep_runner *runner, int code, struct error *error);

#endif
