/* Lets a fault last until the cluster has acknowledged some writes.
 *
 * 1. A write counts if it was sent after the latest step took effect, and a node that the fault has
 *    spared acknowledged it.
 * 2. The timeline halts just before the fault would end. A fault that begins at that instant is
 *    adjoining: it replaces the first one, with no healthy moment between them.
 * 3. The fault ends once it has had its writes and has shown an effect, and at its limit otherwise.
 *    A crash ends the wait too, because the node may have been needed for a majority.
 * 4. If the writes have not come, the adjoining steps wait for none, so the limits do not add up.
 * 5. A node that has shut down for lack of a quorum is restarted once the fault has moved on.
 *
 * The writes also show who leads in a cluster without roles, unless several nodes accept them. */
#ifndef SEVER_CHAOS_NEMESIS_WRITES_H
#define SEVER_CHAOS_NEMESIS_WRITES_H

#include "chaos/nemesis/nemesis.h"

/* Reports that the node has acknowledged a write, which was sent at this time. */
void writes_note(struct nemesis *nemesis, size_t node, uint64_t invoke_ns);
/* Returns how many more writes the active faults need, which is at least 1 while any of them
 * waits. */
unsigned writes_count_wanted(const struct nemesis *nemesis);
/* Returns whether roles or writes can show which node leads. */
bool writes_can_find_leader(const struct nemesis *nemesis);
/* Returns the leader according to the roles or else the writes, or SELECT_NO_LEADER. */
int writes_find_leader(const struct nemesis *nemesis);
/* Returns the fault with a wait for writes that has ended at the instant of this record, before it,
 * or NULL. */
const struct nemesis_record *writes_find_adjoining(const struct nemesis_record *records,
                                                   size_t index);

/* ---- for the nemesis ------------------------------------------------------------------------- */

/* Call this when a step that awaits writes is played. */
void writes_expect(struct nemesis *nemesis, size_t index, node_set affected);
/* Halts the timeline and returns true, if a fault that still waits would end by this time. */
bool writes_halt_at(struct nemesis *nemesis, uint64_t at_ns);
/* Ends such a halt when its wait is over, or lowers *next_ns to the time of the next poll. */
[[nodiscard]]
int writes_follow(struct nemesis *nemesis, uint64_t *next_ns, struct error *error);

#endif
