/* Quotes the end of a log in an error message. */
#ifndef SEVER_CHAOS_PROCESS_LOG_TAIL_H
#define SEVER_CHAOS_PROCESS_LOG_TAIL_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/text.h"

/* Appends ": " and the last line of a log that is not empty, if there is one, to a message. The
 * line loses its colours and other terminal escape sequences. */
void process_append_log_tail(const char *path, struct text *message);
/* Does the same with the last line that mentions an error or an exception, if there is one. */
void process_append_last_error(const char *path, struct text *message);
/* Appends the last line, after any earlier report that a program could not be executed. */
void process_append_start_failure(const char *path, struct text *message);
/* Appends the last line of an open log, and does not change its offset. */
void process_append_open_log_tail(int fd, struct text *message);
/* Appends ": " and the panic, assertion or exception in a log. Returns false if there is none. */
bool process_append_crash_reason(const char *path, struct text *description);
/* Does the same for the process whose output begins at the offset `from`, or else appends its fatal
 * message and its last line. Unless `message` is NULL, it must be empty, and gets what the process
 * with this wait status gave as its reason (crash_reason_identify), or else its signal.
 * Returns the result of crash_reason_find_signal. */
int process_append_exit_reason(const char *path, off_t from, int status, struct text *description,
                               struct text *message);
/* Returns whether a failed program with this log and wait status has ended in a segmentation fault,
 * or as crash_reason_is_mistake describes. */
bool process_log_shows_crash(const char *path, int status);

/* Returns whether the last kilobytes of a log contain a phrase, in any letter case. */
bool process_log_tail_has(const char *path, const char *phrase);

#endif
