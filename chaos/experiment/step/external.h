/* Reads a step that comes from severctl, a page or a test instead of the experiment's file. */
#ifndef SEVER_CHAOS_EXPERIMENT_STEP_EXTERNAL_H
#define SEVER_CHAOS_EXPERIMENT_STEP_EXTERNAL_H

#include "chaos/experiment/experiment.h"

#define STEP_DISKS_ADVICE                                                                          \
    "there are no disks here: start the cluster with sever wrap --disks, or add 'disk: {}' to "    \
    "the cluster in its file"

/* `text` is one step of a timeline, without a time and without a command. A step that may have a
 * name has none unless the text gives one. On success, the caller frees *step and what it owns. */
[[nodiscard]]
int step_read_external(const struct experiment *experiment, const char *text,
                       struct experiment_step **step, struct error *error);
/* Returns whether a timeline of the experiment could contain this step. */
bool step_can_be_written(const struct experiment *experiment, const struct experiment_step *step);

#endif
