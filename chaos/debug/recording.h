/* Reads the directory of a run in virtual time, and keeps all output out of it. */
#ifndef SEVER_CHAOS_DEBUG_RECORDING_H
#define SEVER_CHAOS_DEBUG_RECORDING_H

#include "chaos/debug/debug.h"
#include "chaos/run/context.h"
#include "chaos/virtual/checkpoints.h"

struct recording {
    /* This has the run's replay file, result and journal, but our own output directory. */
    struct run_context context;
    struct text file;
    bool keeps_directory; /* The output directory existed before. */
};

/* Fills a zeroed recording. Close it even if this fails. */
[[nodiscard]]
int recording_open(struct recording *recording, const struct debug_options *options,
                   struct error *error);
/* Fills zeroed checkpoints with those of the run. Returns false if it has no usable ones. */
bool recording_read_checkpoints(const char *directory, struct checkpoints *checkpoints);
/* Fails, and names the inputs that have changed, unless a replay's record has the run's history. */
[[nodiscard]]
int recording_compare(const struct recording *recording, json_t *record, struct error *error);
/* Removes the output directory if it is empty, and otherwise prints its name. */
void recording_close(struct recording *recording);

#endif
