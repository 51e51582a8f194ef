/* Stores the record of a run in virtual time (chaos/virtual/record.h) in its results. */
#ifndef SEVER_CHAOS_RUN_GUEST_VIRTUAL_RECORD_H
#define SEVER_CHAOS_RUN_GUEST_VIRTUAL_RECORD_H

#include "chaos/run/context.h"

/* Any change to an experiment changes its history, so replay.yaml has the experiment itself. The
 * steps as they happened are in this file, from which shrinking starts. */
#define VIRTUAL_TIMELINE_FILE "timeline.yaml"

/* This is the result of comparing a run with its file's record and with a second run. */
struct virtual_comparison {
    json_t *fields;       /* They are added to the JSON verdict, and include "record". */
    struct text warnings; /* Each of these lines describes a difference. */
};

/* Returns a new hash of the histories, the times of steps and exits, the proofs and verdicts. */
json_t *virtual_record_hash_history(int directory_fd);
/* Returns a new record from the experiment's key `virtual`, which may be empty. */
json_t *virtual_record_read(const struct experiment *experiment);
/* Appends that key to an experiment. The record may be NULL. */
void virtual_record_append(const struct virtual_options *options, json_t *record, struct text *out);

/* Renames the replay that the guest has written, if there is one, and writes the exact one. */
int virtual_record_write_replay(const struct run_context *context, json_t *record,
                                struct error *error);
/* Adds the comparison to the guest's output, and to each file that states the verdict. */
int virtual_record_report(const struct run_context *context,
                          const struct virtual_comparison *comparison, struct text *output,
                          struct error *error);

#endif
