/* Tests the work that a server does beside the command's: its pollers and its subscribers. These
 * functions fail if the server exits. */
#ifndef SEVER_CHAOS_SWEEP_BACKGROUND_H
#define SEVER_CHAOS_SWEEP_BACKGROUND_H

#include "chaos/sweep/trial.h"

/* Watches the idle server until each stray request (traffic.h) has recurred or is overdue.
 * It may first replace the server, and may reset its connections. */
int sweep_background_find_slow_tasks(struct sweep *sweep, struct error *error);
/* Fails a request of each task, resets all connections, and waits until everything works again.
 * It leaves a finding in the runner. */
int sweep_background_break(struct sweep *sweep, struct sweep_series series, struct error *error);

#endif
