#include "chaos/report/event_log.h"

#include <string.h>

#include "chaos/terminal/terminal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define END_OF_COLOUR "\033[0m"
enum { TIME_COLUMNS = 11 };

static const char *const colours[] = {
    [EVENT_LOG_PLAIN] = "",           [EVENT_LOG_FAULT] = "\033[33m", [EVENT_LOG_HEAL] = "\033[36m",
    [EVENT_LOG_ROLE] = "\033[35m",    [EVENT_LOG_GOOD] = "\033[32m",  [EVENT_LOG_BAD] = "\033[31m",
    [EVENT_LOG_PROGRESS] = "\033[2m",
};

void event_log_init(struct event_log *event_log, FILE *out)
{
    *event_log = (struct event_log){.out = out};
    event_log->colour = terminal_has_colour(out);
    pthread_mutex_init(&event_log->lock, NULL);
}

void event_log_free(struct event_log *event_log)
{
    text_free(&event_log->lines);
    pthread_mutex_destroy(&event_log->lock);
}

void event_log_set_origin(struct event_log *event_log, uint64_t origin_ns)
{
    pthread_mutex_lock(&event_log->lock);
    event_log->origin_ns = origin_ns;
    pthread_mutex_unlock(&event_log->lock);
}

static void print_line(const struct event_log *event_log, enum event_log_kind kind,
                       const char *line)
{
    bool colour = event_log->colour && colours[kind][0];
    struct text text = {0};
    text_append(&text, "%s%s%s\n", colour ? colours[kind] : "", line, colour ? END_OF_COLOUR : "");
    terminal_write(event_log->out, text.data);
    text_free(&text);
    fflush(event_log->out);
}

static void print_wrapped(const struct event_log *event_log, enum event_log_kind kind,
                          const char *line)
{
    struct text wrapped = {0};
    char time[TIME_COLUMNS + 1];
    snprintf(time, sizeof(time), "%.*s", TIME_COLUMNS, line);
    terminal_append_wrapped(&wrapped, time, "%s", line + strlen(time));
    for (char *rest = wrapped.data; rest && *rest;)
        print_line(event_log, kind, strsep(&rest, "\n"));
    text_free(&wrapped);
}

static void print_briefly(const struct event_log *event_log, enum event_log_kind kind,
                          const char *line)
{
    bool is_progress =
        kind == EVENT_LOG_PROGRESS ||
        (event_log->has_random_faults && kind != EVENT_LOG_PLAIN && kind != EVENT_LOG_BAD);
    if (!event_log->keeps_progress) {
        if (terminal_is_interactive(event_log->out))
            terminal_show_status(event_log->out, is_progress ? line : "");
        if (is_progress)
            return;
    }
    print_wrapped(event_log, kind, line);
}

/* The caller holds the lock. */
static void add_line(struct event_log *event_log, enum event_log_kind kind, const char *line)
{
    text_append(&event_log->lines, "%s\n", line);
    if (event_log->out && event_log->is_brief)
        print_briefly(event_log, kind, line);
    else if (event_log->out)
        (terminal_is_interactive(event_log->out) ? print_wrapped : print_line)(event_log, kind,
                                                                               line);
}

void event_log_relay(struct event_log *event_log, const char *printed)
{
    struct text line = {0};
    enum event_log_kind kind = sizeof(colours) / sizeof(colours[0]) - 1;
    while (strncmp(printed, colours[kind], strlen(colours[kind])) != 0)
        kind--;
    printed += strlen(colours[kind]);
    const char *end = strstr(printed, END_OF_COLOUR);
    plain_append(&line, printed, end ? (size_t)(end - printed) : strlen(printed), PLAIN_LINE);
    pthread_mutex_lock(&event_log->lock);
    add_line(event_log, kind, text_get(&line));
    pthread_mutex_unlock(&event_log->lock);
    text_free(&line);
}

void event_log_print(struct event_log *event_log, uint64_t at_ns, enum event_log_kind kind,
                     const char *format, ...)
{
    struct text message = {0}, line = {0};
    va_list args;
    va_start(args, format);
    pthread_mutex_lock(&event_log->lock);
    if (event_log->origin_ns) {
        uint64_t since = at_ns > event_log->origin_ns ? at_ns - event_log->origin_ns : 0;
        text_append(&line, "%8.3fs  ", (double)since / (double)NS_PER_S);
    } else {
        text_append(&line, "%*s", TIME_COLUMNS, "");
    }
    text_append_va(&message, format, args);
    plain_append(&line, text_get(&message), message.length, PLAIN_LINE);
    add_line(event_log, kind, text_get(&line));
    pthread_mutex_unlock(&event_log->lock);
    va_end(args);
    text_free(&message);
    text_free(&line);
}

void event_log_restart(struct event_log *event_log, uint64_t origin_ns)
{
    pthread_mutex_lock(&event_log->lock);
    event_log->origin_ns = origin_ns;
    text_free(&event_log->lines);
    pthread_mutex_unlock(&event_log->lock);
}
