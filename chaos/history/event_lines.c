/* Events that are written as lines: PROCESS :TYPE :F VALUE, and optionally an error.
 *
 * Theory of operation. history.txt has nothing but these lines, except that an error may go on for
 * several lines. In jepsen.log they follow the name of a logger, between messages of all kinds. A
 * line is skipped only where other text may stand, and only if it does not resemble an event. */
#include <ctype.h>
#include <string.h>

#include "chaos/history/event.h"
#include "chaos/history/jepsen.h"

struct span {
    const char *at, *end;
};

static bool is_blank(char byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static struct span trim(struct span span)
{
    while (span.at < span.end && is_blank(*span.at))
        span.at++;
    while (span.at < span.end && is_blank(span.end[-1]))
        span.end--;
    return span;
}

/* Removes the first word from a span and returns it. At the end it has the length 0. */
static struct edn take_word(struct span *span)
{
    *span = trim(*span);
    const char *begin = span->at;
    while (span->at < span->end && !is_blank(*span->at))
        span->at++;
    return (struct edn){.at = begin, .length = (uint32_t)(span->at - begin), .type = EDN_WORD};
}

static bool is_number(struct edn word)
{
    for (uint32_t i = 0; i < word.length; i++)
        if (!isdigit((unsigned char)word.at[i]))
            return false;
    return word.length > 0;
}

static bool is_keyword(struct edn word)
{
    return word.length > 0 && *word.at == ':';
}

static bool is_type(struct edn word)
{
    return edn_is_named(word, "invoke") || edn_is_named(word, "ok") || edn_is_named(word, "fail") ||
           edn_is_named(word, "info");
}

static bool begins_with_event(struct span span)
{
    struct edn process = take_word(&span), type = take_word(&span), function = take_word(&span);
    if (is_number(process))
        return is_keyword(type) || is_type(type);
    return is_keyword(type) && is_type(type) && is_keyword(function) &&
           !edn_is_named(process, "type") && *process.at != '{' && *process.at != '[';
}

/* Looks for an event anywhere in the text, and for one that is written as a map. */
static bool resembles_event(struct span span)
{
    struct edn_reader reader = {.at = span.at, .end = span.end};
    struct edn map;
    reader.at += span.at < span.end && *span.at == '[';
    if (reader.at < span.end && (*reader.at == '{' || *reader.at == '#') &&
        edn_read(&reader, &map) && edn_member(map, "type").type && edn_member(map, "process").type)
        return true;
    const char *begin = span.at;
    struct edn first = take_word(&span), second = take_word(&span), third = take_word(&span);
    if (first.at == begin && is_keyword(first) && is_type(first) && is_keyword(second))
        return true; /* It lacks only the process. */
    if (first.at == begin && edn_is_named(second, "invoke") && jepsen_knows(third, (struct edn){0}))
        return true; /* It lacks only the colons. */
    for (; third.length > 0; first = second, second = third, third = take_word(&span))
        if (is_keyword(second) && is_type(second) && is_keyword(third) &&
            (isdigit((unsigned char)first.at[first.length - 1]) ||
             jepsen_knows(third, (struct edn){0})))
            return true;
    return false;
}

/* Finds the message of a line that comes from the logger with which Jepsen prints operations. */
static bool find_message(struct span line, struct span *message)
{
    static const char *const loggers[] = {"jepsen.print", "jepsen.util"};
    for (size_t i = 0; i < sizeof(loggers) / sizeof(loggers[0]); i++) {
        const char *at =
            memmem(line.at, (size_t)(line.end - line.at), loggers[i], strlen(loggers[i]));
        if (!at || (at > line.at && !is_blank(at[-1])))
            continue;
        at += strlen(loggers[i]);
        if (at < line.end && *at != ':' && !is_blank(*at))
            continue;
        *message = trim((struct span){at + (at < line.end), line.end});
        if (message->end - message->at > 1 && message->at[0] == '-' && is_blank(message->at[1]))
            *message = trim((struct span){message->at + 1, message->end});
        return true;
    }
    return false;
}

/* Returns whether a log message begins with a number, a string, or a keyword that is not a type. */
static bool may_begin_with_process(struct span message)
{
    struct edn word = take_word(&message);
    return word.length > 0 && (isdigit((unsigned char)*word.at) || *word.at == '"' ||
                               (is_keyword(word) && !is_type(word)));
}

static struct span take_line(struct span *text)
{
    const char *end = memchr(text->at, '\n', (size_t)(text->end - text->at));
    struct span line = {text->at, end ? end : text->end};
    text->at = end ? end + 1 : text->end;
    return line;
}

static bool is_log(struct span text)
{
    while (text.at < text.end) {
        struct span line = take_line(&text), message;
        if (!begins_with_event(line) && find_message(line, &message) && begins_with_event(message))
            return true;
    }
    return false;
}

static int parse_event(const struct event_source *source, struct span line, struct event *event)
{
    struct edn_reader reader = {.at = line.at, .end = line.end};
    if (!edn_read(&reader, &event->process) || !edn_read(&reader, &event->type) ||
        !edn_read(&reader, &event->function) ||
        (!event_is_nemesis(event->process) && !edn_read(&reader, &event->value)))
        return event_refuse(source, event->line,
                            "this line is not a complete event: expected PROCESS :TYPE :F VALUE");
    struct edn_reader ahead = reader; /* The value of a nemesis need not be EDN. */
    if (event_is_nemesis(event->process) && edn_read(&ahead, &event->value))
        reader = ahead;
    struct span rest = trim((struct span){reader.at, line.end});
    if (rest.at == rest.end || *rest.at == ';')
        return 0;
    /* An error need not be EDN. Jepsen puts a tab before it. */
    bool may_have_error = !edn_is_named(event->type, "invoke") &&
                          (!edn_is_named(event->type, "ok") || *reader.at == '\t');
    if (!event_is_nemesis(event->process) &&
        (!may_have_error || resembles_event((struct span){event->function.at, line.end})))
        return event_refuse(source, event->line, "there is unexpected text after the value");
    event->error =
        (struct edn){.at = rest.at, .length = (uint32_t)(rest.end - rest.at), .type = EDN_WORD};
    return 0;
}

int event_read_lines(const struct event_source *source, event_fn take, void *context)
{
    struct span text = {source->text, source->text + source->length};
    bool log = is_log(text), in_error = false;
    int result = 0;
    for (size_t number = 1; text.at < text.end && !result; number++) {
        struct span whole = take_line(&text), line = trim(whole), message;
        struct event event = {.line = number, .position = number};
        if (line.at == line.end || *line.at == ';' ||
            (*line.at == '#' && (line.end - line.at == 1 || line.at[1] == ' ')))
            continue;
        bool is_event = begins_with_event(line), is_cut = whole.end == text.end;
        if (!is_event && log && find_message(line, &message)) {
            is_event = is_cut || begins_with_event(message) || may_begin_with_process(message);
            line = message;
        } else if (!is_event) {
            line.at = whole.at; /* An indented map is a part of a longer message. */
        }
        if (is_event) {
            result = parse_event(source, line, &event);
            result = result ? result : take(context, &event);
            in_error = event.error.type != EDN_ABSENT;
        } else if (resembles_event(line)) {
            result = event_refuse(source, number,
                                  "this line looks like an event, but it is neither a line of "
                                  "history.txt nor a message of jepsen.print or jepsen.util");
        } else if (!log && (!in_error || is_cut)) {
            result = event_refuse(source, number,
                                  "this line is not an event (PROCESS :TYPE :F VALUE), and the "
                                  "file is in no other format that Sever reads");
        }
    }
    return result;
}
