/* Reads events that are EDN maps or JSON objects, either one after the other or in one list. */
#include "chaos/history/event.h"

#include <string.h>

/* Jepsen and its tests attach these fields to operations. None changes what was asked. */
static const char *const harmless_fields[] = {
    "thread",    "worker",       "exception", "debug",      "comment",  "note",
    "message",   "trace",        "latency",   "retries",    "op-index", "sub-index",
    "final?",    "end-process?", "txn-id",    "request-id", "op_index", "request_id",
    "wall-time", "timeout",      "host",      "final"};

bool event_is_nemesis(struct edn process)
{
    static const char prefix[] = "nemesis";
    struct edn name = edn_name(process);
    return name.length >= strlen(prefix) && memcmp(name.at, prefix, strlen(prefix)) == 0;
}

enum event_notation event_notation(const struct event_source *source)
{
    struct edn_reader reader = {.at = source->text, .end = source->text + source->length};
    while (edn_skip(&reader) && reader.at < reader.end && (*reader.at == '[' || *reader.at == '('))
        if (++reader.at < reader.end && (*reader.at == ']' || *reader.at == ')'))
            return EVENT_EDN; /* an empty list */
    if (reader.end - reader.at < 2)
        return EVENT_LINES;
    if (*reader.at == '#') /* A tagged map begins like this, and so does a comment on a log. */
        return reader.at[1] == ' ' ? EVENT_LINES : EVENT_EDN;
    if (*reader.at++ != '{')
        return EVENT_LINES;
    struct edn name;
    return edn_read(&reader, &name) && name.type == EDN_STRING ? EVENT_JSON : EVENT_EDN;
}

static bool is_among(struct edn name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (edn_is_named(name, names[i]))
            return true;
    return false;
}

static struct edn *find_slot(struct event *event, struct edn name)
{
    const struct {
        const char *name;
        struct edn *slot;
    } slots[] = {
        {"process", &event->process}, {"type", &event->type},    {"f", &event->function},
        {"value", &event->value},     {"key", &event->key},      {"error", &event->error},
        {"index", &event->index},     {"time", &event->time},    {"time_ns", &event->time_ns},
        {"node", &event->node},       {"client", &event->client}};
    for (size_t i = 0; i < sizeof(slots) / sizeof(slots[0]); i++)
        if (edn_is_named(name, slots[i].name))
            return slots[i].slot;
    return NULL;
}

static int read_fields(const struct event_source *source, struct edn map, struct event *event,
                       struct event_field *unknown)
{
    struct edn_reader reader = edn_elements(map);
    struct edn names[EVENT_FIELDS_MAX], key, value;
    for (size_t count = 0; edn_read(&reader, &key) && edn_read(&reader, &value); count++) {
        struct edn name = edn_name(key);
        if (count == EVENT_FIELDS_MAX)
            return event_refuse(source, event->line, "an event may have at most %d fields",
                                EVENT_FIELDS_MAX);
        if (name.length == 0)
            return event_refuse(source, event->line, "%.*s is not the name of a field",
                                EVENT_QUOTE(key));
        for (size_t i = 0; i < count; i++)
            if (names[i].length == name.length && memcmp(names[i].at, name.at, name.length) == 0)
                return event_refuse(source, event->line, "the field %.*s appears twice",
                                    EVENT_QUOTE(key));
        names[count] = name;
        if (is_among(key, source->ignored_fields, source->ignored_count))
            continue;
        struct edn *slot = find_slot(event, key);
        if (slot)
            *slot = value;
        else if (!is_among(key, harmless_fields, sizeof(harmless_fields) / sizeof(char *)))
            unknown[event->unknown_count++] = (struct event_field){name, value};
    }
    return 0;
}

struct maps {
    const struct event_source *source;
    struct edn_reader reader;
    const char *counted; /* The lines before this byte have been counted. */
    size_t line;
};

/* Moves to the next value and counts the lines up to it. Returns false at the end of the text. */
static bool advance(struct maps *maps)
{
    if (!edn_skip(&maps->reader))
        return false;
    for (const char *next;
         (next = memchr(maps->counted, '\n', (size_t)(maps->reader.at - maps->counted)));) {
        maps->line++;
        maps->counted = next + 1;
    }
    maps->counted = maps->reader.at;
    return true;
}

static bool is_next(const struct maps *maps, char byte)
{
    return maps->reader.at < maps->reader.end && *maps->reader.at == byte;
}

static int read_map(struct maps *maps, uint64_t position, event_fn take, void *context)
{
    struct event_field unknown[EVENT_FIELDS_MAX];
    struct event event = {.line = maps->line, .position = position, .unknown = unknown};
    struct edn map;
    if (!edn_read(&maps->reader, &map))
        return event_refuse(maps->source, maps->line, "this event is %s",
                            maps->reader.at == maps->reader.end
                                ? "incomplete: the file seems to be truncated"
                            : maps->reader.json ? "not valid JSON"
                                                : "not valid EDN");
    if (map.type != EDN_MAP)
        return event_refuse(maps->source, maps->line,
                            "expected an event, which is %s with a process, type, f and value",
                            maps->reader.json ? "an object" : "a map");
    int result = read_fields(maps->source, map, &event, unknown);
    return result ? result : take(context, &event);
}

int event_read_all(const struct event_source *source, event_fn take, void *context)
{
    enum event_notation notation = event_notation(source);
    if (notation == EVENT_LINES)
        return event_read_lines(source, take, context);
    struct maps maps = {.source = source,
                        .reader = {.at = source->text,
                                   .end = source->text + source->length,
                                   .json = notation == EVENT_JSON},
                        .counted = source->text,
                        .line = 1};
    advance(&maps);
    const char *closer = is_next(&maps, '[') ? "]" : is_next(&maps, '(') ? ")" : NULL;
    maps.reader.at += closer != NULL;
    for (uint64_t position = 1; advance(&maps); position++) {
        if (closer && is_next(&maps, *closer)) {
            maps.reader.at++;
            return advance(&maps) ? event_refuse(source, maps.line,
                                                 "there is more text after the list of events; a "
                                                 "file must contain exactly one history")
                                  : 0;
        }
        int result = read_map(&maps, position, take, context);
        if (result)
            return result;
    }
    return closer ? event_refuse(source, maps.line,
                                 "the list of events has no closing '%s': the file seems to be "
                                 "truncated",
                                 closer)
                  : 0;
}
