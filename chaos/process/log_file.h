/* Writes log files of bounded size. Several processes may append to the same file. */
#ifndef SEVER_CHAOS_PROCESS_LOG_FILE_H
#define SEVER_CHAOS_PROCESS_LOG_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/text.h"

enum {
    LOG_FILE_MAX_BYTES = 32 << 20,
    /* This much is kept of the beginning, and at least this much of the end. */
    LOG_FILE_KEPT_BYTES = 8 << 20,
};

/* Opens or creates a log. Returns a descriptor, or -1 with errno set. */
int log_file_open(const char *path);
/* Appends at most LOG_FILE_KEPT_BYTES. If the file would exceed its limit, its middle is replaced
 * by a line that says how much is missing. Bytes that don't fit on the disk are lost. This function
 * does not allocate, so it is safe after fork. */
void log_file_append(int fd, const void *bytes, size_t length);
/* Appends what was written after the first *position bytes, unless it has been dropped, and
 * advances the position. Returns false if something was dropped before it could be read. */
bool log_file_read_new(int fd, uint64_t *position, struct text *out);
/* If the open log has lost its middle, appends a sentence about that to `warning` and returns true.
 * `name` is what the sentence calls the log. */
bool log_file_describe_loss(int fd, const char *name, struct text *warning);

#endif
