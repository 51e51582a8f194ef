/* Theory of operation. The first panic counts, because later ones tend to follow from it. Servers
 * also log exceptions that they handle, so only the last exception counts, and only if little else
 * than its trace follows. In Java, that is the root cause. A program may have survived either, so
 * the summary also has the log's last line, unless that belongs to a trace. */
#include "chaos/process/crash_reason.h"

#include <string.h>

#include "proxy/base/log_pattern.h"
#include "proxy/base/plain.h"

enum { LINES_AFTER_EXCEPTION = 8, MATCHED_BYTES = 1000, QUOTED_BYTES = 240 };
enum line_kind { LINE_PANIC, LINE_EXCEPTION, LINE_TRACE, LINE_ORDINARY };

static const char *const sources[LINE_ORDINARY] = {
    [LINE_PANIC] = "^(panic|fatal error|SIG[A-Z]+): "                              /* Go */
                   "|^thread '.* (panicked at|has overflowed its stack)"           /* Rust */
                   "|^#  (SIG[A-Z]+|Internal Error) \\("                           /* the JVM */
                   "|^Fatal Python error: |^FATAL ERROR: "                         /* and Node.js */
                   "|Assertion .*failed|Check failed: |^TRAP: |==> .* is not true" /* assertions */
                   "|^terminate called |^\\*\\*\\* .* \\*\\*\\*: terminated|crashed by signal"
                   "|(ERROR|WARNING): [A-Za-z]+Sanitizer|:[0-9]+: runtime error: ",
    [LINE_EXCEPTION] = "^Exception in thread \"|^Caused by: ."
                       "|^[A-Za-z0-9_.$]*(Error|Exception)( \\[[A-Z_]+\\])?(: |$)",
    [LINE_TRACE] = "^([ \t]|[}#]?$|# |goroutine |created by |exit status |Node\\.js v|Aborted"
                   "|note: |stack backtrace:|SUMMARY: |==|[^ ]+\\(.*\\)$|[a-z0-9]+ +0x[0-9a-f]+$)",
};

static size_t line_length(const char *line, const char *end)
{
    const char *newline = memchr(line, '\n', (size_t)(end - line));
    return (size_t)((newline ?: end) - line);
}

static const char *next_line(const char *line, const char *end)
{
    line += line_length(line, end);
    while (line < end && (*line == '\n' || *line == '\r'))
        line++;
    return line;
}

static enum line_kind classify(struct log_pattern *patterns, const char *line, size_t length)
{
    enum line_kind kind = LINE_PANIC;
    length = length < MATCHED_BYTES ? length : MATCHED_BYTES;
    while (kind < LINE_ORDINARY && !log_pattern_matches(&patterns[kind], line, length, 0))
        kind++;
    return kind;
}

static void quote(const char *separator, const char *line, const char *end, struct text *out)
{
    struct text clean = {0};
    log_line_clean(line, line_length(line, end), &clean);
    const char *words = text_get(&clean) + strspn(text_get(&clean), " \t");
    text_append(out, "%s", separator);
    plain_append(out, words, strnlen(words, QUOTED_BYTES), PLAIN_LINE);
    text_free(&clean);
}

/* Rust and C++ put the message on the next line. Returns the last line that was quoted. */
static const char *quote_message(const char *line, const char *end, struct text *out)
{
    const char *next = next_line(line, end);
    quote("", line, end, out);
    if (next == end || (text_get(out)[out->length - 1] != ':' &&
                        !memmem(next, line_length(next, end), "what():", strlen("what():"))))
        return line;
    quote(" ", next, end, out);
    return next;
}

static const char *search(struct log_pattern *patterns, const char *log, const char *end,
                          struct text *summary)
{
    const char *panic = NULL, *exception = NULL, *last = NULL;
    size_t ordinary_lines = 0;
    for (const char *line = log; line < end; line = next_line(line, end)) {
        enum line_kind kind = classify(patterns, line, line_length(line, end));
        last = kind == LINE_TRACE ? NULL : line;
        if (kind == LINE_PANIC && !panic) {
            panic = line;
        } else if (kind == LINE_EXCEPTION) {
            exception = line;
            ordinary_lines = 0;
        } else if (kind == LINE_ORDINARY && ++ordinary_lines > LINES_AFTER_EXCEPTION) {
            exception = NULL;
        }
    }
    const char *reason = panic ?: exception;
    if (!reason)
        return NULL;
    const char *quoted = quote_message(reason, end, summary);
    last = last ?: exception;
    if (last && last > quoted)
        quote(" ... ", last, end, summary);
    return reason;
}

const char *crash_reason_find(const char *log, size_t length, struct text *summary)
{
    struct log_pattern patterns[LINE_ORDINARY];
    size_t count = 0;
    size_t skipped = length > CRASH_REASON_WINDOW_BYTES ? length - CRASH_REASON_WINDOW_BYTES : 0;
    while (count < LINE_ORDINARY && log_pattern_compile(&patterns[count], sources[count]))
        count++;
    const char *reason =
        count == LINE_ORDINARY ? search(patterns, log + skipped, log + length, summary) : NULL;
    while (count > 0)
        log_pattern_free(&patterns[--count]);
    return reason;
}
