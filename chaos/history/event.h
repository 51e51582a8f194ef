/* Reads events from text in any notation. This is the first step in reading a Jepsen history.
 *
 * An event is the invocation or the completion of an operation. It is an EDN map, a JSON object,
 * or a line of history.txt or jepsen.log. */
#ifndef SEVER_CHAOS_HISTORY_EVENT_H
#define SEVER_CHAOS_HISTORY_EVENT_H

#include <errno.h>

#include "chaos/history/edn.h"
#include "proxy/base/error.h"

enum { EVENT_FIELDS_MAX = 64 };

struct event_source {
    const char *name; /* the file's name, for messages */
    const char *text;
    size_t length;
    const char *const *ignored_fields; /* The user says that these mean nothing. */
    size_t ignored_count;
    bool prefers_registers; /* Otherwise, a history that only reads numbers is a counter's. */
    struct error *error;
};

struct event_field {
    struct edn name, value;
};

struct event { /* A field that the event lacks is absent. */
    size_t line;
    uint64_t position; /* The number of the map or of the line, from 1. */
    struct edn process, type, function, value, key, error, index, time, time_ns, node, client;
    /* The fields that are neither one of the above nor known to be harmless. */
    const struct event_field *unknown;
    size_t unknown_count;
};

enum event_notation { EVENT_LINES, EVENT_EDN, EVENT_JSON };
/* Determines the notation from the first value of the text. */
enum event_notation event_notation(const struct event_source *source);

/* Returns 0 to go on. Any other result ends the reading, which then returns it. */
typedef int (*event_fn)(void *context, const struct event *event);
/* Passes on every event of the text. Returns -EINVAL if the text contains anything else, apart from
 * comments and from the other messages of a log. */
[[nodiscard]]
int event_read_all(const struct event_source *source, event_fn take, void *context);
int event_read_lines(const struct event_source *source, event_fn take, void *context);
/* Returns true for the process of a nemesis. */
bool event_is_nemesis(struct edn process);

/* Sets the source's error, with "file:line" as the place, and yields -EINVAL. */
#define event_refuse(source, line, ...) (event_set_error(source, line, __VA_ARGS__), -EINVAL)
#define event_set_error(source, line, ...)                                                         \
    error_set_line((source)->error, -EINVAL, (source)->name, line, __VA_ARGS__)
/* The arguments with which "%.*s" prints the beginning of a value. */
#define EVENT_QUOTE(value)                                                                         \
    (int)((value).length < 40 ? (value).length : 40), (value).at ? (value).at : ""

#endif
