/* Tests the work that a server does beside the command's: its pollers and its subscribers.
 *
 * Sever can only infer that work from traffic, so its absence is a warning, and is awaited only
 * within the schedule of the final tests. With --strict, the user states that it must return.
 * The functions that take an error fail if the server exits. */
#ifndef SEVER_CHAOS_SWEEP_BACKGROUND_H
#define SEVER_CHAOS_SWEEP_BACKGROUND_H

#include "chaos/sweep/trial.h"

/* Returns the services at which the server has shown background work so far. */
unsigned sweep_background_find_services(const struct sweep *sweep);
/* Watches the idle server until each stray request (traffic.h) has recurred or is overdue.
 * It may first replace the server, and may reset its connections. */
[[nodiscard]]
int sweep_background_find_slow_tasks(struct sweep *sweep, struct error *error);
/* Fails a request of each task, resets all connections, and waits until everything works again.
 * It leaves a finding in the runner. */
[[nodiscard]]
int sweep_background_break(struct sweep *sweep, struct error *error);
/* Adds to the result's notes what has not returned, and what was not tested. */
void sweep_background_warn(struct sweep *sweep);

#endif
