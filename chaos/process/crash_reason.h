/* Finds the message with which a program crashed, which a stack trace usually follows. It knows the
 * output of Go, Rust, Java, Python, Node.js, C and C++ libraries, and the sanitizers. Only
 * crash_reason_find_signal and crash_reason_is_mistake affect verdicts. The other functions select
 * what is quoted. */
#ifndef SEVER_CHAOS_PROCESS_CRASH_REASON_H
#define SEVER_CHAOS_PROCESS_CRASH_REASON_H

#include <stdbool.h>

#include "proxy/base/text.h"

/* Only this much of the end of a log is searched. A dump of all threads can be long. */
enum { CRASH_REASON_WINDOW_BYTES = 1 << 20 };

/* Returns the line of the log at which the message begins, or NULL if there is none. Appends the
 * message to `summary` as one sanitized line. */
const char *crash_reason_find(const char *log, size_t length, struct text *summary);

/* Appends the one message that best tells this failure from others, without the lines that merely
 * came last. If the log has no panic or exception, a line that reports a fatal error will do. The
 * last line counts only if the program has chosen to end, because a signal may come after any. */
void crash_reason_identify(const char *log, size_t length, bool chose_to_end, struct text *message);
/* Returns SIGSEGV or SIGABRT if that signal has ended the program with this log and this wait
 * status, and 0 otherwise. A runtime, a sanitizer or a wrapper may have caught the signal. */
int crash_reason_find_signal(const char *log, size_t length, int status);
/* Returns whether an uncaught exception or a panic has ended the program. One that reports a failed
 * connection does not count, because that is how a script or a library passes on such an error. */
bool crash_reason_is_mistake(const char *log, size_t length);
/* Appends the message of the first thread that has died in Rust, Java or Python, where the process
 * can outlive it. Returns false if there is none. */
bool crash_reason_find_dead_thread(const char *log, size_t length, struct text *message);
/* Summarizes a log in which crash_reason_find finds nothing. It appends a fatal message among the
 * final lines, and the last line that is not part of a backtrace. */
void crash_reason_append_ending(const char *log, size_t length, struct text *summary);
/* Appends a line of a log without its tabs, which would appear as escape sequences. */
void crash_reason_append_line(const char *line, size_t length, struct text *out);

#endif
