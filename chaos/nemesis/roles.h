/* Aims recorded steps at the same roles in a run that elects other leaders.
 *
 * Words such as `follower` cannot say that two faults hit the same node, so random faults keep
 * their names, and each states who led at the time. If another node leads when the step is played,
 * the two trade names, in this step and in all later ones that have the key `leader`. */
#ifndef SEVER_CHAOS_NEMESIS_ROLES_H
#define SEVER_CHAOS_NEMESIS_ROLES_H

#include "chaos/nemesis/observations.h"

struct experiment;
struct nemesis;

/* Without roles, this notes in the record of a random fault which node acknowledges the writes. */
void roles_note_writer(const struct nemesis *nemesis, struct nemesis_record *record);
/* Adds the roles to the result of replay_timeline. A timeline without random faults just gets its
 * own words back. A simulation needs neither, because its replay elects the same nodes. */
void roles_record(const struct observations *observed, struct experiment *replay);

/* Updates the names for a step that is due. Returns false while it waits for an election. */
bool roles_follow(struct nemesis *nemesis, struct nemesis_record *record);

#endif
