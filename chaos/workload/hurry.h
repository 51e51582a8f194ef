/* While a step waits for writes, the watchdogs (watchdog.h) send extra requests. Such a step may
 * last only a fraction of a second, in which the ordinary clients may hang, or may not be due.
 *
 * 1. A node's first watchdog writes, and the second reads. Without a second, the first reads after
 *    each failed write. Both give up early, so that they notice a new leader at once, and so that
 *    writes pile up at an isolated one.
 * 2. A node that acknowledges writes gets them quickly only if many are wanted. A step that wants
 *    one write should not get ten.
 * 3. No request comes sooner than the cluster and the machine can afford (pace.h). */
#ifndef SEVER_CHAOS_WORKLOAD_HURRY_H
#define SEVER_CHAOS_WORKLOAD_HURRY_H

#include "chaos/workload/pace.h"
#include "chaos/workload/watchdog.h"

/* Returns how long the watchdog rests before it plans its next request. */
uint64_t hurry_find_rest_ns(const struct watchdog *watchdog, unsigned wanted_writes);
/* Works like watchdog_plan. */
uint64_t hurry_plan(struct watchdog *watchdog, const struct pace_limits *limits,
                    const struct experiment_workload *workload, uint64_t start_ns, uint64_t now_ns,
                    struct workload_client *client);

#endif
