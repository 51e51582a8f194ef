/* Writes the output of a process to its log, with secrets masked.
 *
 * A long log loses its middle (log_file.h). Each line is therefore matched against the run's
 * patterns as it arrives. A matching line and the next few, which often hold a stack trace, are
 * copied to a second log. Whoever searches a shortened log reads that file instead. No line can be
 * missed, because a process that outruns the matching has to wait for its pipe.
 *
 * The patterns see the original bytes. If masking changes a result, the stored line gets a note
 * that preserves it (log_pattern.h). */
#ifndef SEVER_CHAOS_PROCESS_LOG_WRITER_H
#define SEVER_CHAOS_PROCESS_LOG_WRITER_H

#include "proxy/base/log_pattern.h"

#define LOG_MATCHES_SUFFIX ".matches" /* The second log's name is that of the first with this. */

enum { LOG_WRITER_BYTES = 64 * 1024 };

struct log_writer {
    int log_fd, matches_fd; /* The caller opens and closes these. */
    struct log_pattern *patterns;
    size_t pattern_count;
    struct text line, masked_line; /* the unfinished line */
    struct text notes;             /* These will follow it. */
    bool is_continued;             /* The beginning of that line has been matched and discarded. */
    unsigned following; /* the number of lines that are still to be copied after a match */
    size_t held;        /* This many bytes at the start of the buffer may begin a secret. */
    char buffer[2 * LOG_WRITER_BYTES];
    char original[2 * LOG_WRITER_BYTES]; /* the same bytes without masking, if there are patterns */
};

/* The writer must be zeroed, apart from its descriptors. The patterns must be valid. A writer
 * without patterns never allocates, and does not use matches_fd. */
void log_writer_set_patterns(struct log_writer *writer, char *const *patterns, size_t count);
/* Takes up to LOG_WRITER_BYTES of output. */
void log_writer_write(struct log_writer *writer, const char *bytes, size_t length);
/* Writes what was held back, matches an unfinished line, and frees the patterns. */
void log_writer_finish(struct log_writer *writer);

#endif
