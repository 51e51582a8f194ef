/* Theory of operation. The first panic counts, because later ones tend to follow from it. Servers
 * also log exceptions that they handle, so only the last exception counts, and only if little else
 * than its trace follows. Java's root cause is added to it, and so is Python's failed statement if
 * the exception has no message. A program may have survived a panic or an exception, so the summary
 * also has the log's last line, unless that belongs to a trace. */
#include "chaos/process/crash_reason.h"

#include <signal.h>
#include <string.h>
#include <sys/wait.h>

#include "proxy/base/log_pattern.h"
#include "proxy/base/minmax.h"
#include "proxy/base/plain.h"

enum { LINES_AFTER_EXCEPTION = 8, FINAL_LINES = 10, MATCHED_BYTES = 1000, QUOTED_BYTES = 240 };
enum line_kind {
    LINE_PANIC,
    LINE_DIAGNOSTIC,
    LINE_EXCEPTION,
    LINE_CAUSE,
    LINE_FRAME,
    LINE_TRACE,
    LINE_NAME,
    LINE_ORDINARY
};

static const char *const sources[LINE_ORDINARY] = {
    [LINE_PANIC] = "^(panic|fatal error|SIG[A-Z]+): "                       /* Go */
                   "|^thread '.* (panicked at|has overflowed its stack)"    /* Rust */
                   "|(^|[ :])[Pp]anicked at [^ ]+:[0-9]|(^| )panicked at '" /* a panic hook */
                   "|^#  (SIG[A-Z]+|Internal Error) \\("                    /* the JVM */
                   "|^Fatal Python error: |^FATAL ERROR: "                  /* and Node.js */
                   "|Assertion .*failed|Check failed: |^TRAP: |==> .* is not true" /* assertions */
                   "|^F[0-9]{4} [0-9]{2}:|\t(FATAL|fatal)\t| PANIC:  " /* glog, zap, PostgreSQL */
                   "|^terminate called |^\\*\\*\\* .* \\*\\*\\*: terminated|crashed by signal"
                   "|Assertion failure|\\[FATAL\\]| got signal [0-9]+ ?;" /* MySQL and MariaDB */
                   "|ERROR: [A-Za-z]+Sanitizer",
    /* A program usually goes on after these. */
    [LINE_DIAGNOSTIC] = "WARNING: [A-Za-z]+Sanitizer|:[0-9]+: runtime error: ",
    [LINE_EXCEPTION] = "^Exception in thread \""
                       "|^( +\\| )?" /* Python indents the members of a group like this. */
                       "[A-Za-z0-9_.$]*(Error|Exception)( \\[[A-Za-z_]+\\])?(: |$)",
    [LINE_CAUSE] = "^Caused by: .",
    [LINE_FRAME] = "^  File \".*\", line [0-9]", /* Python */
    [LINE_TRACE] =
        ("^([ \t]|[}#]?$|# |goroutine |created by |exit status |Node\\.js v|Aborted"
         "|BACKTRACE:|[Bb]acktrace:|[Ss]tack ?trace:|#[0-9]+ +0x"
         "|note: |stack backtrace:|SUMMARY: |==|[^ ]+\\(.*\\)$|[a-z0-9]+ +0x[0-9a-f]+$)"),
    [LINE_NAME] = "^[A-Za-z_][A-Za-z0-9_.<>]*(: |$)", /* After a frame, this is an exception. */
};
static const char fatal[] = "(^|[^a-z])(assert|assertion|fatal|panic|panicked)([^a-z]|$)";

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

static void quote(const char *separator, const char *line, const char *end, size_t most,
                  struct text *out)
{
    struct text clean = {0};
    log_line_clean(line, line_length(line, end), &clean);
    for (size_t i = 0; i < clean.length; i++)
        if (clean.data[i] == '\t')
            clean.data[i] = ' ';
    const char *words = text_get(&clean) + strspn(text_get(&clean), " |");
    text_append(out, "%s", separator);
    plain_append(out, words, strnlen(words, most), PLAIN_LINE);
    text_free(&clean);
}

/* Rust and C++ put the message on the next line. Returns the last line that was quoted. */
static const char *quote_message(const char *line, const char *end, size_t most, struct text *out)
{
    const char *next = next_line(line, end);
    quote("", line, end, most, out);
    if (next == end || (text_get(out)[out->length - 1] != ':' &&
                        !memmem(next, line_length(next, end), "what():", strlen("what():"))))
        return line;
    quote(" ", next, end, most, out);
    return next;
}

struct findings {
    const char *panic, *last;
    struct exception {
        const char *line, *cause, *frame;
        size_t later_lines;
    } exception;
};

static struct findings scan(struct log_pattern *patterns, const char *log, const char *end)
{
    struct findings found = {0};
    struct exception *exception = &found.exception;
    const char *frame = NULL, *diagnostic = NULL;
    for (const char *line = log; line < end; line = next_line(line, end)) {
        enum line_kind kind = classify(patterns, line, line_length(line, end));
        bool is_trace = kind == LINE_TRACE || kind == LINE_FRAME;
        found.last = is_trace ? NULL : line;
        if (kind == LINE_PANIC)
            found.panic = found.panic ?: line;
        else if (kind == LINE_DIAGNOSTIC)
            diagnostic = line;
        else if (kind == LINE_CAUSE && exception->line && !exception->later_lines)
            exception->cause = line;
        else if (kind == LINE_EXCEPTION || kind == LINE_CAUSE || (frame && kind == LINE_NAME))
            *exception = (struct exception){.line = line, .frame = frame};
        else if (!is_trace && ++exception->later_lines > LINES_AFTER_EXCEPTION)
            *exception = (struct exception){0};
        if (kind != LINE_TRACE)
            frame = kind == LINE_FRAME ? line : NULL;
    }
    if (!found.panic && (!exception->line || (diagnostic && diagnostic > exception->line)))
        found.panic = diagnostic;
    return found;
}

/* Node.js can throw any value. Its report marks the statement with a caret, prints the value, and
 * ends with its version. Returns the value's first line, or NULL. */
static const char *find_thrown_value(const char *log, const char *end)
{
    const char *version = memmem(log, (size_t)(end - log), "\nNode.js v", strlen("\nNode.js v"));
    const char *value = NULL;
    for (const char *line = log; version && line < version; line = next_line(line, end))
        if (line[strspn(line, " \t")] == '^')
            value = next_line(line, end);
    return value;
}

static struct findings search(const char *log, size_t length)
{
    struct log_pattern patterns[LINE_ORDINARY];
    struct findings found = {0};
    size_t count = 0;
    size_t skipped = length > CRASH_REASON_WINDOW_BYTES ? length - CRASH_REASON_WINDOW_BYTES : 0;
    while (count < LINE_ORDINARY && log_pattern_compile(&patterns[count], sources[count]))
        count++;
    if (count == LINE_ORDINARY)
        found = scan(patterns, log + skipped, log + length);
    const char *value = find_thrown_value(found.exception.line ?: log + skipped, log + length);
    if (value)
        found.exception = (struct exception){.line = value};
    while (count > 0)
        log_pattern_free(&patterns[--count]);
    return found;
}

const char *crash_reason_find(const char *log, size_t length, struct text *summary)
{
    struct findings found = search(log, length);
    const char *end = log + length;
    const char *reason = found.panic ?: found.exception.line, *frame = found.exception.frame;
    if (!reason)
        return NULL;
    const char *quoted = quote_message(reason, end, QUOTED_BYTES, summary);
    if (!found.panic && frame && !memchr(reason, ':', line_length(reason, end))) {
        quote(" at ", frame, end, QUOTED_BYTES, summary);
        if (next_line(frame, end) < reason)
            quote(": ", next_line(frame, end), end, QUOTED_BYTES, summary);
    }
    const char *later[] = {found.exception.cause, found.last ?: found.exception.line};
    for (size_t i = 0; i < sizeof(later) / sizeof(later[0]); i++) {
        if (later[i] && later[i] > quoted) {
            quoted = later[i];
            quote(" ... ", quoted, end, QUOTED_BYTES, summary);
        }
    }
    return reason;
}

/* Recognizes the lines of a backtrace, which may be long, and is the same for many reasons. */
static bool is_frame(const char *line)
{
    const char *word = line + strspn(line, " \t#");
    size_t digits = strspn(word, "0123456789");
    if (word > line && (strncmp(word, "at ", 3) == 0 || strncmp(word, "from ", 5) == 0))
        return true;
    if (word > line && digits && (strncmp(word + digits, ": ", 2) == 0 || word[-1] == '#'))
        return true;
    const char *heading = strcasestr(word, "trace:");
    return strncmp(word, "0x", 2) == 0 ||
           (heading && !heading[strlen("trace:")] && strlen(word) <= strlen("stack backtrace:"));
}

/* Returns the last of the final lines that matches, or that does not if `must_match` is false. */
static const char *find_final_line(const char *log, const char *end, const char *source,
                                   bool must_match)
{
    regex_t pattern;
    struct text clean = {0};
    const char *found = NULL;
    if (regcomp(&pattern, source, REG_EXTENDED | REG_ICASE | REG_NOSUB) != 0)
        return NULL;
    for (size_t lines = 0; !found && end > log && lines < FINAL_LINES;) {
        const char *newline = memrchr(log, '\n', (size_t)(end - log));
        const char *line = newline ? newline + 1 : log;
        size_t length = (size_t)(end - line);
        log_line_clean(line, length < MATCHED_BYTES ? length : MATCHED_BYTES, &clean);
        end = newline ?: log;
        if (strspn(text_get(&clean), " \t") == clean.length || is_frame(text_get(&clean)))
            continue;
        lines++;
        if ((regexec(&pattern, text_get(&clean), 0, NULL, 0) == 0) == must_match)
            found = line;
    }
    regfree(&pattern);
    text_free(&clean);
    return found;
}

void crash_reason_identify(const char *log, size_t length, bool chose_to_end, struct text *message)
{
    /* Such a line says that the program ends, but does not go on to give a reason. */
    static const char farewell[] =
        "(^|[^a-z])(abort(ed|ing)|bye|goodbye|exit(ed|ing)|shut(ting)? ?down|stopp(ed|ing)"
        "|terminat(ed|ing)|(exit )?(code|status))( (now|complete|completed|\\(core dumped\\)))?"
        "[^a-z]*$";
    struct findings found = search(log, length);
    const char *end = log + length;
    const char *line = found.panic ?: found.exception.line ?: find_final_line(log, end, fatal, true);
    if (!line && chose_to_end)
        line = find_final_line(log, end, farewell, false) ?: find_final_line(log, end, ".", true);
    if (!line)
        return;
    quote_message(line, end, MATCHED_BYTES, message);
    if (!found.panic && found.exception.frame)
        quote(" at ", found.exception.frame, end, MATCHED_BYTES, message);
    if (!found.panic && found.exception.cause && found.exception.cause > line)
        quote(" ... ", found.exception.cause, end, MATCHED_BYTES, message);
}

static bool has_line(const char *log, size_t length, const char *source)
{
    struct log_pattern pattern;
    const char *end = log + length;
    const char *line = length > CRASH_REASON_WINDOW_BYTES ? end - CRASH_REASON_WINDOW_BYTES : log;
    if (!length || !log_pattern_compile(&pattern, source))
        return false;
    while (line < end && !log_pattern_matches(&pattern, line,
                                              min_uint64(line_length(line, end), MATCHED_BYTES), 0))
        line = next_line(line, end);
    log_pattern_free(&pattern);
    return line < end;
}

/* The name of a signal alone proves nothing, because programs also log which ones they handle. */
int crash_reason_find_signal(const char *log, size_t length, int status)
{
    enum { SHELL_SIGNALS = 128 };
    static const char segmentation_fault[] =
        "SIGSEGV: |^#  SIGSEGV \\(|\\*\\*\\* SIGSEGV "           /* Go, the JVM and glog */
        "|^thread '.* has overflowed its stack"                  /* Rust */
        "|^Fatal error\\. System\\.AccessViolationException"     /* .NET */
        "|(^|[0-9:)] +|[[(]|] |[Cc]aught )[Ss]egmentation fault" /* shells, Python and Ruby */
        "( *$| +[^ a-z]| {2}| at | on |[]),.])"
        "|([Gg]ot|[Cc]aught|[Rr]eceived|[Ff]atal|by|exited on|was sent|with) " /* servers */
        "(signal:? \\(?11([^0-9]|$)|(signal:? )?SIGSEGV)"
        "|\\(signal: 11, SIGSEGV" /* Cargo */
        "|ERROR: [A-Za-z]+Sanitizer: (SEGV|[a-z-]+-(overflow|underflow|use-after-[a-z]+))";
    static const char abort_report[] = "^SIGABRT: |^Aborted( \\(core dumped\\))?$|[0-9] Aborted  "
                                       "|^signal: aborted|\\(signal: 6, SIGABRT| got signal 6 ?;";
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - SHELL_SIGNALS;
    if (WIFSIGNALED(status) && number != SIGABRT) /* No handler ends a program in this way. */
        return number == SIGSEGV ? SIGSEGV : 0;
    if (number == SIGSEGV || has_line(log, length, segmentation_fault))
        return SIGSEGV;
    return number == SIGABRT || has_line(log, length, abort_report) ? SIGABRT : 0;
}

bool crash_reason_is_mistake(const char *log, size_t length)
{
    static const char uncaught[] = "^ [ |]+File \".*\", line [0-9]+, in <module>$" /* Python */
                                   "|^Node\\.js v|^Exception in thread \"main\""
                                   "|^goroutine [0-9]+ .*\\[running|^thread 'main'.* panicked at ";
    static const char connection[] =
        "conn|socket|network|transport|channel|stream|http|url|rpc|fetch|terminated|reset|refused"
        "|closed|hang ?up|pipe|time(d ?)?out|deadline|unavailable|unreachable|gone away|eof"
        "|end of (file|input)|incomplete|oserror|operational|ioexception|i/o|tcp|retr(y|ies)";
    struct findings found = search(log, length);
    const char *end = log + length, *line = found.panic ?: found.exception.line;
    struct text message = {0};
    if (!line || (!found.panic && found.exception.later_lines) || !has_line(log, length, uncaught))
        return false;
    quote_message(line, end, MATCHED_BYTES, &message);
    if (found.exception.cause)
        quote(" ", found.exception.cause, end, MATCHED_BYTES, &message);
    bool is_mistake =
        !find_final_line(message.data, message.data + message.length, connection, true);
    text_free(&message);
    return is_mistake;
}

static bool begins_with(const char *line, size_t length, const char *prefix)
{
    return length >= strlen(prefix) && memcmp(line, prefix, strlen(prefix)) == 0;
}

bool crash_reason_find_dead_thread(const char *log, size_t length, struct text *message)
{
    const char *end = log + length;
    for (const char *line = log; line < end; line = next_line(line, end)) {
        size_t size = line_length(line, end);
        bool is_rust = begins_with(line, size, "thread '") &&
                       memmem(line, size, " panicked at ", strlen(" panicked at "));
        if (is_rust || begins_with(line, size, "Exception in thread ")) {
            quote_message(line, end, QUOTED_BYTES, message);
            return true;
        }
    }
    return false;
}

void crash_reason_append_line(const char *line, size_t length, struct text *out)
{
    for (; length > 0 && *line == '\t'; length--)
        line++;
    for (const char *tab; (tab = memchr(line, '\t', length)); line = tab + 1) {
        plain_append(out, line, (size_t)(tab - line), PLAIN_LINE);
        text_append(out, " ");
        length -= (size_t)(tab + 1 - line);
    }
    plain_append(out, line, length, PLAIN_LINE);
}

static void append_raw(const char *line, const char *end, struct text *out)
{
    size_t bytes = line_length(line, end);
    while (bytes > 0 && strchr("\r ", line[bytes - 1]))
        bytes--;
    crash_reason_append_line(line, bytes < MATCHED_BYTES ? bytes : MATCHED_BYTES, out);
}

/* The program may have survived the fatal message, so its last line follows. */
void crash_reason_append_ending(const char *log, size_t length, struct text *summary)
{
    const char *end = log + length;
    const char *last = find_final_line(log, end, ".", true);
    const char *reason = find_final_line(log, end, fatal, true);
    if (reason && reason != last) {
        quote("", reason, end, QUOTED_BYTES, summary);
        text_append(summary, " ... ");
    }
    if (last)
        append_raw(last, end, summary);
}
