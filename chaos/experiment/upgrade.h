/* Converts the saved tests and replays of earlier releases in memory, so that the readers know only
 * today's keys. chaos/run/old_replay.h adds what the oldest replays keep in other files. */
#ifndef SEVER_CHAOS_EXPERIMENT_UPGRADE_H
#define SEVER_CHAOS_EXPERIMENT_UPGRADE_H

#include <stddef.h>

#include "chaos/experiment/document.h"

struct upgrade {
    const char *ignored_key; /* This key asked for a rule that is gone. It may be NULL. */
    /* The file is a replay or a shrunk run from before the key `format`. It does not state whether
     * its run has failed, so it counts as a regression test. */
    bool is_unversioned_replay;
};

/* Converts the document that was parsed from `text`, and reports what it has found. */
void upgrade_document(struct document *document, const char *text, size_t length,
                      struct upgrade *upgrade);

#endif
