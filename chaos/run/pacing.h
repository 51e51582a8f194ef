/* Halts a timeline until the clients have seen the cluster serve.
 *
 * Theory of operation
 *
 * An episode lasts from the beginning of a fault until no fault is left. With `until: others
 * serve`, the timeline halts shortly before the fault ends, until the nodes that it has spared
 * serve. `until: steady` does the same with the rule in chaos/check/liveness/steady.h. With
 * `audit: {each_fault: true}`, the timeline also halts after each episode, until as many nodes
 * serve as before the faults and the recent writes can be read back. An inspection follows
 * (inspection.h), and the episode is added to faults.json. If the system file has the command
 * `formed`, the halt goes on until that succeeds, or for 30 s, after which the run warns. A run of
 * a try then asks whether to go on (watch.h).
 *
 * In a rehearsed run, the spared nodes get fewer requests once they serve steadily. The full load
 * returns shortly before the fault ends. Roles are polled often only while the timeline waits for a
 * failover or a recovery.
 *
 * Nothing here decides a verdict. If the cluster does not return, the timeline just ends, so that
 * the final audit finds the cluster as that episode has left it. */
#ifndef SEVER_CHAOS_RUN_PACING_H
#define SEVER_CHAOS_RUN_PACING_H

#include "proxy/base/error.h"

#define PACING_FILE "faults.json"

struct run;

/* Plays the timeline in place of load_play. */
[[nodiscard]]
int pacing_play(struct run *run, struct error *error);
/* Call this after the audit. A run that has left out faults must not pass. */
void pacing_check_complete(struct run *run);

#endif
