/* External steps come from severctl, a page or the workload's command while the timeline runs.
 *
 * The nemesis plays and proves them like its own, and they end the same periods. But they are no
 * part of the timeline: they neither wait in its queue nor postpone it, a mistake in one does not
 * end the run, and neither kind of step ends a fault of the other kind. Words such as `all` skip a
 * node that the other kind has stopped, and a step that names it waits for the end of that fault.
 *
 * Call these functions between two turns of the nemesis, or from on_tick. */
#ifndef SEVER_CHAOS_NEMESIS_EXTERNAL_H
#define SEVER_CHAOS_NEMESIS_EXTERNAL_H

#include "chaos/nemesis/nemesis.h"

/* Begins a step now, and sets *index to its record, which then owns the step. It is complete once
 * the record has `done_ns`, and has failed if that record `is_refused`. After an error nothing has
 * changed. -EAGAIN means that the step may be possible later, and *error says what it waits for. */
[[nodiscard]]
int external_play(struct nemesis *nemesis, struct experiment_step *step, size_t *index,
                  struct error *error);
/* Returns whether the `for` of this record's fault is over, and its end is complete. */
bool external_has_ended(const struct nemesis *nemesis, size_t index);
/* Returns whether each external step that has begun is complete. */
bool external_is_complete(const struct nemesis *nemesis);
/* Begins the end of each external fault that is active, and returns their number. Their records
 * follow each other from *first on. Call it only while external_is_complete holds. */
size_t external_end_faults(struct nemesis *nemesis, size_t *first);

/* These record changes that somebody else has made in the cluster at the given time. */
void external_note_partition(struct nemesis *nemesis, const struct ruleset_partition *partition,
                             uint64_t at_ns);
void external_note_fault(struct nemesis *nemesis, const struct ruleset_fault *fault,
                         uint64_t at_ns);
void external_note_clock(struct nemesis *nemesis, const struct ruleset_clock *clock);
void external_note_heal(struct nemesis *nemesis, const char *name, uint64_t at_ns);
void external_note_removal(struct nemesis *nemesis, const char *name, uint64_t affected,
                           uint64_t at_ns);

/* Call this when the experiment's cluster has other nodes, or its voters have changed. */
void external_note_nodes(struct nemesis *nemesis);
/* Plays the restart of a node that somebody else has started again, which ends the fault that has
 * stopped it. Returns false if that has to wait. */
bool external_note_return(struct nemesis *nemesis, size_t node);

/* Returns a node that leads and has not lost the majority, or SELECT_NO_LEADER. */
int external_find_leader(const struct nemesis *nemesis, node_set among);
/* Returns the step that has stopped or paused the node, or NULL. */
const struct nemesis_record *external_find_stop(const struct nemesis *nemesis, size_t node);
/* Returns the step that has given the node its present disk fault, or NULL. */
const struct nemesis_record *external_find_disk_fault(const struct nemesis *nemesis, size_t node);

/* Forgets all exits, periods and steps except for the active faults, as if the run began now. The
 * indexes of records change. Returns false, and does nothing, while a step is incomplete. */
bool external_forget_past(struct nemesis *nemesis);

/* Returns the share of the time in which a slow node runs, or 0 if it is not slow. */
uint32_t external_find_cpu_share(const struct nemesis *nemesis, size_t node);

#endif
