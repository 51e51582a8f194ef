/* Tests whether all of a server works again after the points of a sweep.
 *
 * What these tests see first is only a suspicion, because a server may also warm up, fill a cache
 * or fail now and then. A new server without faults therefore provides a baseline. A finding needs
 * a second failure, which is judged against that baseline.
 *
 * Without --strict, the first attempt follows a schedule (limits.h), and only a failing command or
 * check, or the lack of a listed request, leads to a baseline. */
#ifndef SEVER_CHAOS_SWEEP_ENDING_H
#define SEVER_CHAOS_SWEEP_ENDING_H

#include "chaos/sweep/trial.h"

/* These return 0, -errno, or SWEEP_AGAIN if the requests must be listed and swept again. */
enum { SWEEP_AGAIN = 1 };

/* Finds out whether a point was not reached because the server has warmed up or is damaged. If it
 * was only slow to recover, the point is tried again. */
[[nodiscard]]
int sweep_explain_miss(struct sweep *sweep, struct sweep_point point, struct error *error);
/* Requires a series of successes, repeats faults to expose a leak, and resets all connections. */
[[nodiscard]]
int sweep_end(struct sweep *sweep, struct error *error);

#endif
