/* Plays the first part of the timeline while the cluster starts for the first time.
 *
 * With the key `startup`, the nemesis is created just before the first node is launched. The
 * timeline halts at the end of that part until the cluster is ready and the workload begins. No
 * client runs before then, so the periods of the startup are kept apart from the others. */
#ifndef SEVER_CHAOS_NEMESIS_STARTUP_H
#define SEVER_CHAOS_NEMESIS_STARTUP_H

#include "chaos/nemesis/nemesis.h"

/* Plays the steps that are due within the given time. Returns -ECHILD if a node has crashed, and
 * -EHOSTUNREACH once the cluster has had `ready.within` since the startup and its faults were
 * over. */
[[nodiscard]]
int startup_play(struct nemesis *nemesis, uint64_t for_ns, struct error *error);
/* Returns whether the time and the steps of the startup are over. */
bool startup_is_played(const struct nemesis *nemesis);
/* Returns whether the cluster is to blame for not being ready. It is not if a fault is still
 * active, a node was allowed to exit, or the machine was stalled for much of the time. */
bool startup_owes_readiness(const struct nemesis *nemesis);
/* Returns how long the startup has become by the postponements so far. */
uint64_t startup_length_ns(const struct nemesis *nemesis);
/* Lets the timeline go on, because all nodes are ready and the workload began at this time. */
void startup_end(struct nemesis *nemesis, uint64_t at_ns);

#endif
