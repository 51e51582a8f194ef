/* Collects what the kernel reports about a whole run (kernel/debug.h), and keeps it in the run's
 * directory. A replay that reaches the same fingerprints has followed the run so far, so it need
 * not go on to the end before its history can be trusted.
 *
 * The file is only a cache. A replay of the whole run provides the same data, so a file that is
 * missing, damaged or from another version of Sever is ignored. */
#ifndef SEVER_CHAOS_VIRTUAL_CHECKPOINTS_H
#define SEVER_CHAOS_VIRTUAL_CHECKPOINTS_H

#include <stdbool.h>

#include "chaos/virtual/kernel/debug.h"
#include "proxy/base/text.h"

#define CHECKPOINTS_FILE "checkpoints.bin"

struct checkpoints_exit {
    struct sever_position position;
    char host_name[SEVER_NAME_MAX];
    struct sever_exit exit;
};

struct checkpoints {
    uint64_t *fingerprints; /* one for each SEVER_REPORT_CHECKPOINT */
    size_t count;
    struct checkpoints_exit *exits; /* all abnormal exits, in order */
    size_t exit_count;
    struct sever_position end; /* Its `calls` is 0 unless the run has called SEVER_CALL_END. */
    struct text end_data;
};

/* Returns the value for a request's `key`, which is the same for all runs of this user. */
uint64_t checkpoints_key(void);

/* Adds a report with its data. Those of other kinds are ignored. */
void checkpoints_add(struct checkpoints *checkpoints, const struct sever_report *report,
                     const void *data);
/* Adds the reports that follow the request in a file. */
void checkpoints_add_file(struct checkpoints *checkpoints, int fd);

/* Appends the contents of CHECKPOINTS_FILE. */
void checkpoints_encode(const struct checkpoints *checkpoints, struct text *out);
/* Fills zeroed checkpoints, or leaves them so and returns false if the contents are not valid. */
bool checkpoints_decode(const struct text *contents, struct checkpoints *checkpoints);

/* Leaves the checkpoints zeroed. */
void checkpoints_free(struct checkpoints *checkpoints);

#endif
