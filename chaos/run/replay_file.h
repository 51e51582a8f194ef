/* Writes replay.yaml, the experiment that repeats the steps of a run. */
#ifndef SEVER_CHAOS_RUN_REPLAY_FILE_H
#define SEVER_CHAOS_RUN_REPLAY_FILE_H

#include "chaos/run/context.h"

/* Call this after the workload has run, and only if the run has a directory. */
[[nodiscard]]
int replay_file_write(const struct run_context *context, struct error *error);

/* Gives a shallow copy of the run's experiment the played steps, the seed and the paths. The second
 * function frees what the first has added. */
void replay_file_fill(const struct run_context *context, struct experiment *replay);
void replay_file_release(struct experiment *replay);

#endif
