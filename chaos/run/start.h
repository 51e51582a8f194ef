/* Starts the cluster of a run on real processes, and prepares it for the load. */
#ifndef SEVER_CHAOS_RUN_START_H
#define SEVER_CHAOS_RUN_START_H

#include "proxy/base/error.h"
#include "proxy/base/monotonic.h"

#define RUN_REMINDER_INTERVAL_NS (30 * NS_PER_S) /* A long wait repeats its reason this often. */

struct run;
struct run_wrap;

[[nodiscard]]
int run_bring_up(struct run *run, struct error *error);
/* Without a load, this does not wait for the nodes, which may be programs that never serve. */
[[nodiscard]]
int run_bring_up_wrapped(struct run *run, const struct run_wrap *wrap, struct error *error);

#endif
