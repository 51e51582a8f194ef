#include "proxy/base/log.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proxy/base/plain.h"

static _Atomic unsigned lost_lines; /* the number of lines that could not be written */
static _Atomic uint64_t last_number;
enum log_level log_level_limit = LOG_LEVEL_INFO;
static const char *const level_names[] = {"error", "warn", "info", "debug"};

void log_set_level(enum log_level level)
{
    log_level_limit = level;
}

int log_parse_level(const char *text, enum log_level *level)
{
    for (int i = 0; i <= LOG_LEVEL_DEBUG; i++) {
        if (strcmp(text, level_names[i]) == 0) {
            *level = (enum log_level)i;
            return 0;
        }
    }
    return -EINVAL;
}

static bool put(const char *line, size_t length)
{
    return write(STDERR_FILENO, line, length) == (ssize_t)length;
}

/* A full pipe must not block the writer, so this polls first. POLLOUT means that a whole line
 * fits. */
static void write_line(const char *line, size_t length)
{
    char note[64];
    struct pollfd poll_fd = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&poll_fd, 1, 0) != 1 || !(poll_fd.revents & POLLOUT)) {
        atomic_fetch_add(&lost_lines, 1);
        return;
    }
    unsigned lost = atomic_exchange(&lost_lines, 0);
    if (lost > 0) {
        snprintf(note, sizeof(note), "(%u log lines were lost)\n", lost);
        if (!put(note, strlen(note)))
            atomic_fetch_add(&lost_lines, lost);
    }
    if (!put(line, length))
        atomic_fetch_add(&lost_lines, 1);
}

/* Escapes unprintable characters, because a line may contain untrusted names and errors. Truncates
 * the result to `size` bytes, and returns its length. */
static size_t make_plain(char *line, size_t length, size_t size)
{
    size_t at = 0;
    while (at < length && line[at] >= ' ' && line[at] < 0x7f)
        at++;
    if (at == length)
        return length;
    struct text plain = {0};
    plain_append(&plain, line, length, PLAIN_LINE);
    length = plain.length < size ? plain.length : size;
    memcpy(line, text_get(&plain), length);
    text_free(&plain);
    return length;
}

/* `number` identifies the object that the line describes, or is 0. */
static void __attribute__((format(printf, 3, 0)))
write_formatted(enum log_level level, uint64_t number, const char *format, va_list args)
{
    int saved_errno = errno;
    char line[1024];
    struct timespec now;
    struct tm calendar;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &calendar);
    size_t used = strftime(line, sizeof(line), "%Y-%m-%dT%H:%M:%S", &calendar);
    used += (size_t)snprintf(line + used, sizeof(line) - used, ".%03ldZ %s ", now.tv_nsec / 1000000,
                             level_names[level]);
    if (number)
        used += (size_t)snprintf(line + used, sizeof(line) - used, "#%" PRIu64 " ", number);
    int wanted = vsnprintf(line + used, sizeof(line) - used - 1, format, args);
    used += wanted < 0 ? 0 : (size_t)wanted;
    if (used > sizeof(line) - 2)
        used = sizeof(line) - 2;
    used = make_plain(line, used, sizeof(line) - 2);
    line[used++] = '\n';
    write_line(line, used);
    errno = saved_errno;
}

void log_write(enum log_level level, const char *format, ...)
{
    va_list args;
    if (!log_shows(level))
        return;
    va_start(args, format);
    write_formatted(level, 0, format, args);
    va_end(args);
}

uint64_t log_number(void)
{
    return log_shows(LOG_LEVEL_DEBUG) ? atomic_fetch_add(&last_number, 1) + 1 : 0;
}

void log_write_numbered(uint64_t number, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    write_formatted(LOG_LEVEL_DEBUG, number, format, args);
    va_end(args);
}
