#include "chaos/process/log_tail.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "chaos/process/crash_reason.h"
#include "proxy/base/log_pattern.h"

enum { TAIL_BYTES = 4096 };

static ssize_t read_tail(int fd, char buffer[TAIL_BYTES])
{
    struct stat file;
    if (fstat(fd, &file) < 0)
        return -1;
    return pread(fd, buffer, TAIL_BYTES, file.st_size > TAIL_BYTES ? file.st_size - TAIL_BYTES : 0);
}

void process_append_open_log_tail(int fd, struct text *message)
{
    char buffer[TAIL_BYTES];
    ssize_t n = read_tail(fd, buffer);
    struct text line = {0};
    size_t length = 0;
    while (n > 0 && length == 0) {
        const char *last = memrchr(buffer, '\n', (size_t)n);
        const char *start = last ? last + 1 : buffer;
        log_line_clean(start, (size_t)(buffer + n - start), &line);
        length = line.length;
        while (length > 0 && strchr("\r\t ", line.data[length - 1]))
            length--;
        n = last ? last - buffer : 0;
    }
    if (length > 0) {
        text_append(message, ": ");
        crash_reason_append_line(line.data, length, message);
    }
    text_free(&line);
}

void process_append_log_tail(const char *path, struct text *message)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return;
    process_append_open_log_tail(fd, message);
    close(fd);
}

/* Returns the end of what a log has after the offset `from`. */
static struct text read_since(const char *path, off_t from)
{
    struct text content = {0};
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return content;
    off_t size = lseek(fd, 0, SEEK_END);
    if (from > size) /* The log has been shortened. */
        from = 0;
    if (size - from > CRASH_REASON_WINDOW_BYTES)
        from = size - CRASH_REASON_WINDOW_BYTES;
    char *buffer = memory_allocate_zeroed(CRASH_REASON_WINDOW_BYTES, 1);
    ssize_t length = pread(fd, buffer, CRASH_REASON_WINDOW_BYTES, from);
    text_append_bytes(&content, buffer, length > 0 ? (size_t)length : 0);
    free(buffer);
    close(fd);
    return content;
}

static void append_line(const char *line, struct text *message)
{
    struct text clean = {0};
    log_line_clean(line, strlen(line), &clean);
    text_append(message, ": ");
    crash_reason_append_line(text_get(&clean), clean.length, message);
    text_free(&clean);
}

void process_append_last_error(const char *path, struct text *message)
{
    struct text log = read_since(path, 0);
    const char *found = NULL, *indented = NULL, *marked = NULL;
    for (char *rest = log.data, *line; (line = strsep(&rest, "\r\n"));) {
        if (strncmp(line, "E   ", 4) == 0 && strstr(line, "Error"))
            marked = line + 1 + strspn(line + 1, " "); /* pytest marks its errors. */
        if (!strchr(" \t(", line[0]) &&                /* Such a line continues another. */
            (strcasestr(line, "error") || strcasestr(line, "exception")))
            found = line;
        else if (strstr(line, "Error: ") || strstr(line, "Error ["))
            indented = line + strspn(line, " \t"); /* Node's test runner indents its errors. */
    }
    /* pytest's summary cuts the error short. */
    found = found && marked && strcmp(found + strlen(found) - 3, "...") == 0 ? marked : found ?: indented;
    if (found)
        append_line(found, message);
    else
        process_append_log_tail(path, message);
    text_free(&log);
}

/* These are the words with which dash, bash and programs such as env end the line. */
static bool reports_failed_exec(const char *line)
{
    static const char *const endings[] = {": not found", ": command not found",
                                          ": No such file or directory", ": Permission denied"};
    const char *ending = strrchr(line, ':');
    for (size_t i = 0; ending && i < sizeof(endings) / sizeof(endings[0]); i++)
        if (strcmp(ending, endings[i]) == 0)
            return true;
    return false;
}

void process_append_start_failure(const char *path, struct text *message)
{
    struct text log = read_since(path, 0);
    const char *found = NULL, *last = NULL;
    for (char *rest = log.data, *line; (line = strsep(&rest, "\r\n"));) {
        if (reports_failed_exec(line))
            found = line;
        if (line[0])
            last = line;
    }
    if (found && found != last) {
        append_line(found, message);
        text_append(message, "; the last line is");
    }
    process_append_log_tail(path, message);
    text_free(&log);
}

/* A shell reports the signal that has ended its command as a status above 128. */
static void identify(const struct text *log, int status, struct text *message)
{
    enum { SHELL_SIGNALS = 128 };
    int signal = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - SHELL_SIGNALS;
    bool is_signal = signal > 0 && signal < SIGRTMIN;
    crash_reason_identify(text_get(log), log->length, !is_signal || signal == SIGABRT, message);
    if (is_signal && !message->length)
        text_append(message, "%s", strsignal(signal));
}

bool process_append_crash_reason(const char *path, struct text *description)
{
    struct text log = read_since(path, 0), reason = {0};
    bool is_found = crash_reason_find(text_get(&log), log.length, &reason);
    if (is_found)
        text_append(description, ": %s", text_get(&reason));
    text_free(&reason);
    text_free(&log);
    return is_found;
}

int process_append_exit_reason(const char *path, off_t from, int status, struct text *description,
                               struct text *message)
{
    struct text log = read_since(path, from), reason = {0};
    /* An earlier error does not explain a signal, so only the last line is quoted then. */
    const char *last = WIFSIGNALED(status) && WTERMSIG(status) != SIGABRT && log.length
                           ? memrchr(log.data, '\n', log.length - 1)
                           : NULL;
    size_t skipped = last ? (size_t)(last + 1 - log.data) : 0;
    if (!crash_reason_find(text_get(&log), log.length, &reason))
        crash_reason_append_ending(text_get(&log) + skipped, log.length - skipped, &reason);
    if (reason.length)
        text_append(description, ": %s", text_get(&reason));
    if (message)
        identify(&log, status, message);
    int crash_signal = crash_reason_find_signal(text_get(&log), log.length, status);
    text_free(&reason);
    text_free(&log);
    return crash_signal;
}

bool process_log_shows_crash(const char *path, int status)
{
    struct text log = read_since(path, 0);
    bool has_crashed = crash_reason_find_signal(text_get(&log), log.length, status) == SIGSEGV ||
                       crash_reason_is_mistake(text_get(&log), log.length);
    text_free(&log);
    return has_crashed;
}

bool process_log_tail_has(const char *path, const char *phrase)
{
    char buffer[TAIL_BYTES + 1] = "";
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool found = read_tail(fd, buffer) > 0 && strcasestr(buffer, phrase);
    close(fd);
    return found;
}
