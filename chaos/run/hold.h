/* Keeps the cluster of a failed run alive for inspection, for `sever run --hold`. */
#ifndef SEVER_CHAOS_RUN_HOLD_H
#define SEVER_CHAOS_RUN_HOLD_H

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/run/context.h"

/* Returns true if the history so far violates an expectation. The report is not changed. */
bool hold_has_failed(const struct report *report);
/* Prints the state of the cluster and how to reach it. Then waits until a line arrives on standard
 * input, or until abort_fd is readable. */
void hold_cluster(const struct run_context *context, const struct real_cluster *cluster,
                  const struct nemesis *nemesis, int abort_fd);

#endif
