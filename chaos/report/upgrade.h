/* Converts the results that earlier releases have written into today's form, in memory. Each reader
 * of a stored file calls one of these functions, so no other code knows an old format. They leave
 * today's files unchanged. tests/integration/run/stored has an example of each format. */
#ifndef SEVER_CHAOS_REPORT_UPGRADE_H
#define SEVER_CHAOS_REPORT_UPGRADE_H

#include <jansson.h>

#include "chaos/experiment/experiment.h"
#include "chaos/history/history.h"

/* Returns whether the journal lacks facts that only the run's history has. */
bool upgrade_needs_history(const json_t *journal);
/* Converts journal.json. The history may be empty. A failure that was recorded without a violation
 * gets one with a time, a node and suspected faults, but without a `kind`. */
void upgrade_journal(json_t *journal, const struct history *history);
/* Gives the run's replay the arguments of the journal, unless it has its own. */
void upgrade_replay(struct experiment *replay, const json_t *journal);

/* Converts the stored state of a search or a suite (summaries.h). It may be NULL. */
void upgrade_summary(json_t *state);
/* Converts a line of seeds.jsonl. `violations` is an object that begins empty, and is the same for
 * all lines of the file. */
void upgrade_seed(json_t *result, json_t *violations);

#endif
