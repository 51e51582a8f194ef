/* Stores the record of a run in virtual time (chaos/virtual/record.h) in its results. */
#ifndef SEVER_CHAOS_RUN_GUEST_VIRTUAL_RECORD_H
#define SEVER_CHAOS_RUN_GUEST_VIRTUAL_RECORD_H

#include "chaos/run/context.h"

/* Any change to an experiment changes its history, so replay.yaml has the experiment itself. The
 * steps as they happened are in this file, from which shrinking starts. */
#define VIRTUAL_TIMELINE_FILE "timeline.yaml"

/* Returns a new hash of the histories, the times of steps and exits, the proofs and verdicts. */
json_t *virtual_record_hash_history(int directory_fd);
/* Returns a new record from the experiment's key `virtual`, which may be empty. */
json_t *virtual_record_read(const struct experiment *experiment);
/* Returns whether that key has the history of this record, which may be NULL. */
bool virtual_record_has_history(const struct experiment *experiment, const json_t *record);
/* Returns whether no input of a record is known to differ from that of the file. */
bool virtual_record_has_inputs(const struct experiment *experiment, json_t *record);
/* Appends that key to an experiment. The steps and the record may be NULL. */
void virtual_record_append(const struct virtual_options *options,
                           const struct experiment_recording *steps, json_t *record,
                           struct text *out);

/* Renames the replay that the guest has written, if there is one, and writes the exact one. */
[[nodiscard]]
int virtual_record_write_replay(const struct run_context *context, json_t *record,
                                struct error *error);

#endif
