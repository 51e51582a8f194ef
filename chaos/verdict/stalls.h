/* Decides about a failure that needs the thread stalls of virtual time. There is one rule:
 *
 *  - Wrong data, a crash, a hang, a failed check or an error response other than a timeout stands.
 *  - Mere slowness passes with a warning.
 *  - Anything else, such as a log line, is quoted and unknown. Other seeds do not excuse it.
 *
 * chaos/check/expectation.c sorts a failed expectation into these classes. In the last two, the
 * seed is run again without stalls, which shows whether the failure needs them.
 *
 * With stalls, the first start, the waits for a leader and the timeline's commands get more time
 * than the file allows. What fails even then is a hang, and what needs the extra time is
 * slowness. */
#ifndef SEVER_CHAOS_VERDICT_STALLS_H
#define SEVER_CHAOS_VERDICT_STALLS_H

#include "chaos/nemesis/observations.h"
#include "chaos/verdict/result.h"

/* Gives the run an error with the cause CAUSE_MACHINE_STALL if the stalls may have delayed it. */
void verdict_blame_stalls(const struct observations *observed, struct run_result *result);
/* Returns why the run has to be repeated without stalls, or NULL. */
const char *verdict_find_stall_effect(const struct run_result *result);
/* A pass without stalls does not clear an expectation that has `may_be_race` with them. */
void verdict_keep_races(struct run_result *result, const struct run_result *stalled);

/* The next functions are about a machine that is really overloaded. A missed deadline, or an exit
 * with a status in `minority_exit`, is unknown if the control run shows the same. */
struct experiment;
/* Sets `may_be_overload` in the result's expectations, and the members about the kinds of its
 * crashes. */
void verdict_note_overload(const struct experiment *experiment, const struct observations *observed,
                           struct run_result *result);
bool verdict_suspects_overload(const struct run_result *result);
void verdict_blame_overload(struct run_result *result, const struct run_result *control);
/* Adds a warning about the stalls, unless the run has passed despite them. */
void verdict_warn_of_overload(const struct observations *observed, struct run_result *result);

#endif
