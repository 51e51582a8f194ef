/* Logs to standard error in the form "2026-01-02T03:04:05.678Z level message". Each line takes one
 * write, which never blocks. A line that cannot be written (to a full disk or an unread pipe) is
 * lost, and the number of lost lines is reported before the next line that succeeds. */
#ifndef SEVER_BASE_LOG_H
#define SEVER_BASE_LOG_H

#include <stdbool.h>
#include <stdint.h>

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARN, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

/* Sets the most verbose level that is written. The default is LOG_LEVEL_INFO. Call this before any
 * thread starts. */
void log_set_level(enum log_level level);
extern enum log_level log_level_limit; /* This is public only so that log_shows can be inline. */
static inline bool log_shows(enum log_level level)
{
    return level <= log_level_limit;
}
/* Parses "error", "warn", "info" or "debug". Returns -EINVAL for any other text. */
[[nodiscard]]
int log_parse_level(const char *text, enum log_level *level);
/* Writes one line. It is thread-safe and preserves errno. */
void log_write(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

#define log_error(...) log_write(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warn(...) log_write(LOG_LEVEL_WARN, __VA_ARGS__)
#define log_info(...) log_write(LOG_LEVEL_INFO, __VA_ARGS__)
/* The arguments are evaluated only if debug logging is enabled. */
#define log_debug(...)                                                                             \
    do {                                                                                           \
        if (log_shows(LOG_LEVEL_DEBUG))                                                            \
            log_write(LOG_LEVEL_DEBUG, __VA_ARGS__);                                               \
    } while (0)

/* The debug lines about one object among many, such as a connection, begin with that object's
 * number ("#17"). */

/* Returns a unique object number, or 0 if debug logging is disabled. It is thread-safe. */
uint64_t log_number(void);
void log_write_numbered(uint64_t number, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Works like log_debug, and begins the line with the object's number. */
#define log_report(number, ...)                                                                    \
    do {                                                                                           \
        if (log_shows(LOG_LEVEL_DEBUG))                                                            \
            log_write_numbered(number, __VA_ARGS__);                                               \
    } while (0)

#endif
