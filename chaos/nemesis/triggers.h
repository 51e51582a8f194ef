/* Matches the nodes' log lines against the triggers of steps and of the random nemesis. */
#ifndef SEVER_CHAOS_NEMESIS_TRIGGERS_H
#define SEVER_CHAOS_NEMESIS_TRIGGERS_H

#include "chaos/nemesis/internal.h"

#define TRIGGERS_POLL_NS UINT64_C(1000000) /* how often the logs are read */

/* Returns NULL if the experiment has no triggers. */
struct triggers *triggers_create(const struct nemesis *nemesis);
void triggers_destroy(struct triggers *triggers);
/* Reads the new lines. Returns whether one of them calls for a step that has not been played. */
bool triggers_poll(struct nemesis *nemesis);

enum trigger_state { TRIGGER_WAITING, TRIGGER_FIRED, TRIGGER_MISSED };
/* Returns the state of the trigger of the first step in the queue. If the step is waiting for a
 * certain time, this lowers *next_ns to it. */
enum trigger_state triggers_check(struct nemesis *nemesis, uint64_t *next_ns);
/* Takes the first step out of the queue without playing it, because its line never came. */
void triggers_skip_step(struct nemesis *nemesis);
/* Marks the steps that were still waiting for their lines when the run ended. */
void triggers_finish(struct nemesis *nemesis);

/* Appends which line fired the step's trigger, and how long ago, if the step has one. */
void triggers_describe(const struct nemesis *nemesis, const struct nemesis_record *record,
                       struct text *out);
/* Makes the named copy of a step aim at the writer in a replay, which may be another node. */
void triggers_keep_writer(const struct nemesis *nemesis, struct nemesis_record *record,
                          const struct selection *selection, node_set writer);

#endif
