/* Runs the application of `--server`, and the runs of a sweep against it.
 *
 * Only the server is in the lab. The setup, the command and the check reach it through its
 * published port, so their own connections to the services get no faults and are no points. */
#ifndef SEVER_CHAOS_SWEEP_SERVER_H
#define SEVER_CHAOS_SWEEP_SERVER_H

#include "chaos/sweep/runner.h"

void sweep_server_stop(struct sweep_runner *runner);
/* Works like sweep_runner_run. After a fault or an error, the outcome includes the recovery. */
[[nodiscard]]
int sweep_server_run(struct sweep_runner *runner, struct error *error);
/* Repeats a control run, and counts the requests that follow the command. It then watches
 * the idle server for background tasks. */
[[nodiscard]]
int sweep_server_count_later_requests(struct sweep_runner *runner, size_t *count,
                                      struct error *error);

/* ending.c and background.c build their tests from these, which fail if the server exits. */

/* Adds one run without faults to the series. */
[[nodiscard]]
int sweep_server_sample(struct sweep_runner *runner, struct sweep_series *series,
                        struct error *error);
/* Notes the background tasks for this long, or until all awaited ones have been seen. */
[[nodiscard]]
int sweep_server_idle(struct sweep_runner *runner, uint64_t time_ns, struct error *error);
/* Waits without a recording of its own. With `has_load`, it first does one run. */
[[nodiscard]]
int sweep_server_wait(struct sweep_runner *runner, uint64_t time_ns, bool has_load,
                      struct error *error);
/* Completes an empty series, and sets the outcome to ok or no recovery. */
[[nodiscard]]
int sweep_server_await_series(struct sweep_runner *runner, struct sweep_series series,
                              struct error *error);
/* Fails a request of the command, without judging the result. */
[[nodiscard]]
int sweep_server_inject(struct sweep_runner *runner, struct sweep_point point, struct error *error);
/* Fails the request of a background task if it comes within this time. */
[[nodiscard]]
int sweep_server_fail_task(struct sweep_runner *runner, const struct sweep_task *task,
                           uint64_t wait_ns, struct error *error);
/* Resets all connections to the services, and counts them. The caller removes the faults. */
[[nodiscard]]
int sweep_server_reset(struct sweep_runner *runner, size_t *count, struct error *error);
/* Resets connections if an awaited task has a prepared statement, so that its text shows again. */
[[nodiscard]]
int sweep_server_renew_statements(struct sweep_runner *runner, struct error *error);
/* Makes a crash the outcome if the server has exited, and otherwise returns `code`. */
[[nodiscard]]
int sweep_server_notice_exit(struct sweep_runner *runner, int code, struct error *error);

/* These are the parts of a run, from which startup.c builds the start. */

bool sweep_server_has_exited(struct sweep_runner *runner);
/* Begins a new server.log. */
[[nodiscard]]
int sweep_server_replace_log(struct sweep_runner *runner, struct error *error);
/* Makes the server's exit the outcome. Fails if it was Sever that has ended it. */
[[nodiscard]]
int sweep_server_collect_exit(struct sweep_runner *runner, struct error *error);
/* Fails if the server has exited, or if the sweep was interrupted. */
[[nodiscard]]
int sweep_server_require_running(struct sweep_runner *runner, struct error *error);
/* Forgets the residents that have ended, and returns whether there were any. */
bool sweep_server_lose_residents(struct sweep_runner *runner);
/* Waits, and copies the server's output to its log meanwhile. */
void sweep_server_pause(struct sweep_runner *runner, uint64_t time_ns);
/* Waits for a tenth of the time that has been spent on the attempts so far. */
void sweep_server_back_off(struct sweep_runner *runner, uint64_t start_ns);
/* Does a run without a fault. *failed gets the phase that has failed, or else SWEEP_SERVER. */
[[nodiscard]]
int sweep_server_try_once(struct sweep_runner *runner, enum sweep_phase *failed,
                          struct error *error);
/* Remembers how many subscribers a server without faults has. */
void sweep_server_note_subscribers(struct sweep_runner *runner, const struct sweep_listing *seen);
/* Appends the server's last error, because that of the command rarely says what has happened. */
void sweep_server_quote_log(const struct sweep_runner *runner, struct text *out);

#endif
