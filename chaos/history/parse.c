/* The history is read line by line. An invocation appends an operation with an unknown outcome, and
 * its completion fills in the rest. `flight` holds each process's pending operation, so that a
 * completion without an invocation, a second invocation, or one by a retired process is refused.
 *
 * Most lines are exactly as history_write wrote them, and scan_line reads those that are valid. All
 * other lines go through the JSON parser, which produces every error message. The two paths must
 * agree on every line, so test_scan.c and the fuzzer compare them. */
#include <errno.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "chaos/history/history.h"
#include "chaos/history/reads.h"
#include "chaos/history/scan.h"
#include "proxy/base/hash_table.h"

/* These values of `flight` are not indexes. A process retires after an unknown outcome. */
enum { FLIGHT_NONE = -1, FLIGHT_RETIRED = -2 };

struct parser {
    const char *file;
    size_t line;
    uint64_t time_ns; /* the time of the previous line */
    struct history *history;
    struct hash_table flight;
    /* This maps the index of a read to the line of its "difference". */
    struct hash_table difference_lines;
    struct error *error;
};

#define refuse(parser, ...)                                                                        \
    error_set_line((parser)->error, -EINVAL, (parser)->file, (parser)->line, __VA_ARGS__)

/* Reads an integer from 0 to `maximum`. */
static int read_count(const struct parser *parser, const json_t *line, const char *name,
                      uint64_t maximum, uint64_t *value)
{
    const json_t *member = json_object_get(line, name);
    if (!json_is_integer(member) || json_integer_value(member) < 0 ||
        (uint64_t)json_integer_value(member) > maximum)
        return refuse(parser, "\"%s\" must be a whole number, 0 or more%s", name,
                      member ? "" : ", but it is missing");
    *value = (uint64_t)json_integer_value(member);
    return 0;
}

/* Reads a string that fits in `size` bytes with its NUL. `missing` is the default, or NULL if the
 * field is required. */
static int read_string(const struct parser *parser, const json_t *line, const char *name,
                       const char *missing, size_t size, char *value)
{
    const json_t *member = json_object_get(line, name);
    const char *text = member ? json_string_value(member) : missing;
    if (!text)
        return refuse(parser, "\"%s\" must be a string%s", name,
                      member ? "" : ", but it is missing");
    if (strlen(text) >= size)
        return refuse(parser, "\"%s\" is longer than %zu bytes", name, size - 1);
    snprintf(value, size, "%s", text);
    return 0;
}

static bool read_number(const json_t *json, bool nil, int64_t *value)
{
    if (nil && json_is_null(json)) {
        *value = HISTORY_NIL;
        return true;
    }
    *value = json_integer_value(json);
    return json_is_integer(json) && *value != HISTORY_NIL;
}

/* Returns whether the operation has no argument, and returns a number or null. */
static bool finds_number(enum history_function function)
{
    return operation_returns(function, OPERATION_RETURNS_NUMBER) ||
           operation_returns(function, OPERATION_RETURNS_IDENTIFIER);
}

/* Only its result shows whether a "read" is the read of a set. */
static bool may_read_set(enum history_function function)
{
    return history_reads(function) && operation_type_of(function)->kinds & HISTORY_KIND_SET;
}

static bool read_pair(const json_t *value, bool nil, int64_t *first, int64_t *second)
{
    return json_array_size(value) == 2 && read_number(json_array_get(value, 0), nil, first) &&
           read_number(json_array_get(value, 1), false, second);
}

/* Reads the value of an invocation: nothing for a read, a number for a write, and a pair for a
 * cas. */
static int read_call_value(const struct parser *parser, const json_t *value,
                           struct history_operation *operation)
{
    if (finds_number(operation->function)) {
        operation->value = HISTORY_NIL;
        return 0;
    }
    if (operation_takes(operation->function, OPERATION_TAKES_PAIR))
        return read_pair(value, true, &operation->expected, &operation->value)
                   ? 0
                   : refuse(parser, "the \"value\" of a cas must be [expected, new]");
    if (read_number(value, false, &operation->value))
        return 0;
    return refuse(parser, "the \"value\" of %s %s must be a whole number",
                  strchr("aeiou", history_function_name(operation->function)[0]) ? "an" : "a",
                  history_function_name(operation->function));
}

/* Reads the result of a successful operation, if it has one. */
static int read_response(const struct parser *parser, const json_t *value,
                         struct history_operation *operation)
{
    bool polls = operation_returns(operation->function, OPERATION_RETURNS_MESSAGES);
    if (operation_returns(operation->function, OPERATION_RETURNS_OFFSET)) {
        int64_t message;
        return read_pair(value, true, &operation->offset, &message) && message == operation->value
                   ? 0
                   : refuse(parser, "the \"value\" of an ok send must be [offset, message]");
    }
    if (finds_number(operation->function) && !json_is_array(value))
        return read_number(value, true, &operation->value)
                   ? 0
                   : refuse(parser, "the \"value\" of an ok %s must be a whole number or null",
                            history_function_name(operation->function));
    if (!may_read_set(operation->function) && !polls)
        return 0;
    size_t count = json_array_size(value), step = polls ? 2 : 1;
    int64_t *list = memory_allocate_zeroed(step * count + 1, sizeof(*list));
    bool is_valid = json_is_array(value);
    for (size_t i = 0; i < count && is_valid; i++)
        is_valid = polls
                       ? read_pair(json_array_get(value, i), false, &list[2 * i], &list[2 * i + 1])
                       : read_number(json_array_get(value, i), false, &list[i]);
    operation->function = polls ? HISTORY_POLL : HISTORY_LIST;
    if (is_valid)
        operation->list_index = history_add_list(parser->history, list, step * count);
    free(list);
    return is_valid
               ? 0
               : refuse(parser, "the \"value\" of an ok %s must be a list of %s",
                        polls ? "poll" : "read", polls ? "[offset, message]" : "whole numbers");
}

static bool read_numbers(const json_t *list, int64_t *numbers)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!read_number(json_array_get(list, i), false, &numbers[i]))
            return false;
    return json_is_array(list);
}

/* Reads an answer that is given as a difference from an earlier one (reads.h). */
static int read_difference(struct parser *parser, const json_t *line,
                           struct history_operation *read)
{
    const json_t *difference = json_object_get(line, "difference");
    const json_t *added = json_object_get(difference, "added");
    const json_t *removed = json_object_get(difference, "removed");
    const json_t *size = json_object_get(difference, "size");
    if (!may_read_set(read->function) || json_object_get(line, "value"))
        return refuse(parser, "only an ok read without a \"value\" can have a \"difference\"");
    struct reads_response response = {.size = (size_t)json_integer_value(size),
                                      .added_count = json_array_size(added),
                                      .removed_count = json_array_size(removed)};
    int64_t *numbers =
        memory_allocate_zeroed(response.added_count + response.removed_count + 1, sizeof(*numbers));
    bool is_valid = json_is_integer(size) && json_integer_value(size) >= 0 &&
                    json_integer_value(size) <= INT32_MAX && read_numbers(added, numbers) &&
                    read_numbers(removed, numbers + response.added_count);
    if (is_valid) {
        response.added = numbers;
        response.removed = numbers + response.added_count;
        read->function = HISTORY_LIST;
        read->list_index = reads_store(parser->history, &response);
        hash_table_add(&parser->difference_lines, read - parser->history->operations,
                       (int64_t)parser->line);
    }
    free(numbers);
    return is_valid
               ? 0
               : refuse(parser, "a \"difference\" must have a \"size\", and the lists \"added\" "
                                "and \"removed\" of whole numbers");
}

static int check_differences(struct parser *parser)
{
    struct reads_walk walk;
    reads_walk_open(&walk, parser->history);
    while (!walk.broken && reads_walk_next(&walk))
        continue;
    reads_walk_close(&walk);
    if (!walk.broken)
        return 0;
    parser->line = (size_t)hash_table_count(&parser->difference_lines, (int64_t)walk.index);
    return refuse(parser, "this \"difference\" does not fit the previous read of the same client, "
                          "node and key; a line may be missing");
}

static int read_function(const struct parser *parser, const json_t *line,
                         enum history_function *function)
{
    const char *name = json_string_value(json_object_get(line, "f"));
    for (unsigned i = 0; name && i < HISTORY_FUNCTIONS; i++) {
        if (operation_takes(i, OPERATION_TAKES_STEPS) || history_has_strings(i) ||
            strcmp(name, history_function_name(i)) != 0)
            continue;
        *function = (enum history_function)i;
        return 0;
    }
    return refuse(parser, "\"f\" must be read, write, cas, add, remove, enqueue, dequeue, send, "
                          "poll, generate, echo, acquire, renew or release");
}

/* Identifiers and echoes need no key. */
static int read_key(const struct parser *parser, const json_t *line,
                    struct history_operation *operation)
{
    bool alone = operation_type_of(operation->function)->key == OPERATION_KEYLESS;
    return read_string(parser, line, "key", alone ? "" : NULL, HISTORY_KEY_MAX, operation->key);
}

/* Registers, counters and sets share their read, so they count as one kind here. */
static unsigned kind_of(enum history_function function)
{
    return operation_type_of(function)->kinds & ~operation_type_of(HISTORY_READ)->kinds;
}

static int read_milliseconds(const struct parser *parser, const json_t *line, const char *name,
                             uint32_t *value_ms)
{
    uint64_t value = 0;
    int result =
        json_object_get(line, name) ? read_count(parser, line, name, UINT32_MAX, &value) : 0;
    *value_ms = (uint32_t)value;
    return result;
}

static int read_token(const struct parser *parser, const json_t *line,
                      struct history_operation *operation)
{
    return read_number(json_object_get(line, "token") ?: json_null(), true, &operation->token)
               ? 0
               : refuse(parser, "\"token\" must be a whole number or null");
}

static int on_invoke(struct parser *parser, const json_t *line, uint64_t process, uint64_t time_ns)
{
    struct history_operation operation = {.process = (uint32_t)process,
                                          .outcome = HISTORY_UNKNOWN,
                                          .invoke_ns = time_ns,
                                          .return_ns = HISTORY_NEVER,
                                          .settled_ns = HISTORY_NEVER};
    uint64_t client = process;
    int64_t *flight = hash_table_at(&parser->flight, (uint32_t)process, FLIGHT_NONE);
    if (*flight == FLIGHT_RETIRED)
        return refuse(parser,
                      "process %u can't go on after an \"info\": its operation may still happen",
                      operation.process);
    if (*flight != FLIGHT_NONE)
        return refuse(parser, "process %u has an operation in flight already", operation.process);
    *flight = (int64_t)parser->history->count;
    int result = read_function(parser, line, &operation.function);
    if (!result)
        result = read_key(parser, line, &operation);
    if (!result)
        result = read_string(parser, line, "node", "", HISTORY_NODE_MAX, operation.node);
    if (!result && json_object_get(line, "client"))
        result = read_count(parser, line, "client", UINT32_MAX, &client);
    if (!result)
        result = read_call_value(parser, json_object_get(line, "value"), &operation);
    if (!result && operation_takes(operation.function, OPERATION_TAKES_OWNER))
        result = read_milliseconds(parser, line, "hold_ms", &operation.hold_ms)
                     ?: read_milliseconds(parser, line, "lease_ms", &operation.lease_ms);
    operation.client = (uint32_t)client;
    if (!result && parser->history->count > 0 &&
        kind_of(parser->history->operations[0].function) != kind_of(operation.function))
        return refuse(parser, "the history mixes workloads: '%s' doesn't go with '%s'",
                      history_function_name(operation.function),
                      history_function_name(parser->history->operations[0].function));
    if (!result)
        history_add(parser->history, &operation);
    return result;
}

/* Checks that a completion matches its invocation. */
static int check_same(const struct parser *parser, const json_t *line,
                      const struct history_operation *operation, bool value)
{
    struct history_operation here = {.function = operation->function};
    int result = read_function(parser, line, &here.function);
    if (!result)
        result = read_key(parser, line, &here);
    if (!result && (here.function != operation->function || strcmp(here.key, operation->key) != 0))
        return refuse(parser, "process %u called something else: \"f\" or \"key\" differs",
                      operation->process);
    if (!result && value && !finds_number(here.function)) {
        result = read_call_value(parser, json_object_get(line, "value"), &here);
        if (!result && (here.value != operation->value || here.expected != operation->expected))
            return refuse(parser, "process %u was called with another \"value\"",
                          operation->process);
    }
    return result;
}

/* Whether "fail" without an "error" means that something else came back. */
static bool may_differ(enum history_function function)
{
    return operation_type_of(function)->is_conditional ||
           operation_returns(function, OPERATION_RETURNS_ARGUMENT);
}

static int on_end(struct parser *parser, const json_t *line, const char *type, uint64_t process,
                  uint64_t time_ns)
{
    int64_t *flight = hash_table_at(&parser->flight, (uint32_t)process, FLIGHT_NONE);
    if (*flight == FLIGHT_NONE || *flight == FLIGHT_RETIRED)
        return refuse(parser, "process %u has no operation in flight", (unsigned)process);
    struct history_operation *operation = &parser->history->operations[*flight];
    bool ok = strcmp(type, "ok") == 0, known = strcmp(type, "info") != 0;
    const json_t *reason = json_object_get(line, "error");
    bool has_offsets = ok && operation_type_of(operation->function)->key == OPERATION_LOG_KEY;
    const json_t *value = json_object_get(line, "value");
    bool has_value = known || (value && !json_is_null(value)); /* An "info" may omit it. */
    int result = check_same(parser, line, operation, has_value && !has_offsets);
    if (!result && ok)
        result = json_object_get(line, "difference") ? read_difference(parser, line, operation)
                                                     : read_response(parser, value, operation);
    if (!result && ok && operation_returns(operation->function, OPERATION_RETURNS_TOKEN))
        result = read_token(parser, line, operation);
    if (!result && reason && !json_is_string(reason))
        return refuse(parser, "\"error\" must be a string");
    if (result)
        return result;
    if (ok)
        operation->outcome = HISTORY_OK;
    else if (known)
        operation->outcome =
            may_differ(operation->function) && !reason ? HISTORY_MISMATCH : HISTORY_FAIL;
    if (reason)
        snprintf(operation->reason, sizeof(operation->reason), "%s", json_string_value(reason));
    operation->timed_out = history_is_timeout(operation->reason);
    operation->settled_ns = time_ns;
    operation->return_ns = known ? time_ns : HISTORY_NEVER;
    *flight = known ? FLIGHT_NONE : FLIGHT_RETIRED;
    return 0;
}

static int on_final(struct parser *parser, const json_t *line, uint64_t time_ns)
{
    struct history_final *final = &parser->history->final;
    const json_t *values = json_object_get(line, "value");
    if (final->read)
        return refuse(parser, "there is a \"final\" already");
    const json_t *key = json_object_get(line, "key");
    const char *name = json_is_string(key) ? json_string_value(key) : "";
    if (key && strcmp(name, HISTORY_SET_KEY) != 0 && parser->history->count > 0 &&
        strcmp(name, parser->history->operations[0].key) != 0)
        return refuse(parser, "the \"final\" line has a different \"key\" than the operations");
    if (!json_is_array(values))
        return refuse(parser, "the \"value\" of a final must be a list of whole numbers");
    final->values = memory_allocate_zeroed(json_array_size(values), sizeof(final->values[0]));
    for (; final->count < json_array_size(values); final->count++)
        if (!read_number(json_array_get(values, final->count), false, &final->values[final->count]))
            return refuse(parser, "the \"value\" of a final must be a list of whole numbers");
    final->read = true;
    final->at_ns = time_ns;
    return read_string(parser, line, "node", "", HISTORY_NODE_MAX, final->node);
}

static bool has_unknown_field(const json_t *line)
{
    static const char *const names[] = {"time_ns", "process", "type",   "f",     "key",
                                        "value",   "node",    "client", "error", "difference"};
    static const char *const lock_names[] = {"hold_ms", "lease_ms", "token"};
    size_t known = 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        known += json_object_get(line, names[i]) != NULL;
    const char *function = json_string_value(json_object_get(line, "f")) ?: "";
    if (strcmp(function, "acquire") == 0 || strcmp(function, "renew") == 0)
        for (size_t i = 0; i < sizeof(lock_names) / sizeof(lock_names[0]); i++)
            known += json_object_get(line, lock_names[i]) != NULL;
    return json_object_size(line) > known;
}

static int on_line(struct parser *parser, const json_t *line)
{
    uint64_t time_ns = 0, process = 0;
    if (!json_is_object(line))
        return refuse(parser, "not a JSON object");
    const char *type = json_string_value(json_object_get(line, "type"));
    bool final = type && strcmp(type, "final") == 0;
    int result = read_count(parser, line, "time_ns", INT64_MAX, &time_ns);
    if (!result && !final)
        result = read_count(parser, line, "process", UINT32_MAX, &process);
    if (result)
        return result;
    if (time_ns < parser->time_ns)
        return refuse(parser, "time runs backwards: %llu after %llu", (unsigned long long)time_ns,
                      (unsigned long long)parser->time_ns);
    parser->time_ns = time_ns;
    parser->history->annotated |= has_unknown_field(line);
    if (final)
        return on_final(parser, line, time_ns);
    if (parser->history->final.read)
        return refuse(parser, "an operation follows the \"final\" line, which must be the last");
    if (type && strcmp(type, "invoke") == 0)
        return on_invoke(parser, line, process, time_ns);
    if (type && (strcmp(type, "ok") == 0 || strcmp(type, "fail") == 0 || strcmp(type, "info") == 0))
        return on_end(parser, line, type, process, time_ns);
    return refuse(parser, "\"type\" must be invoke, ok, fail, info or final");
}

/* ---- The fast path -------------------------------------------------------------------------- */

static bool copy(const struct scan_string *string, size_t size, char *value)
{
    if (string->length >= size)
        return false;
    if (string->length)
        memcpy(value, string->bytes, string->length);
    value[string->length] = '\0';
    return true;
}

static bool scan_invoke(struct parser *parser, const struct scan_line *line, int64_t *flight)
{
    struct history_operation operation = {.process = line->process,
                                          .client = line->client,
                                          .function = line->function,
                                          .outcome = HISTORY_UNKNOWN,
                                          .value = line->value,
                                          .expected = line->expected,
                                          .invoke_ns = line->time_ns,
                                          .return_ns = HISTORY_NEVER,
                                          .settled_ns = HISTORY_NEVER};
    if (*flight != FLIGHT_NONE || (line->value == HISTORY_NIL) != history_reads(line->function) ||
        !copy(&line->key, sizeof(operation.key), operation.key) ||
        !copy(&line->node, sizeof(operation.node), operation.node))
        return false;
    *flight = (int64_t)parser->history->count;
    history_add(parser->history, &operation);
    return true;
}

static bool scan_end(struct parser *parser, const struct scan_line *line, int64_t *flight)
{
    if (*flight == FLIGHT_NONE || *flight == FLIGHT_RETIRED)
        return false;
    struct history_operation *operation = &parser->history->operations[*flight];
    bool ok = line->type == SCAN_OK, known = line->type != SCAN_INFO;
    bool read = history_reads(line->function);
    if (operation->function != line->function || operation->key[line->key.length] ||
        memcmp(operation->key, line->key.bytes, line->key.length) != 0 ||
        (!read && (operation->value != line->value || operation->expected != line->expected)) ||
        (line->reason.bytes && !copy(&line->reason, sizeof(operation->reason), operation->reason)))
        return false;
    if (ok && read)
        operation->value = line->value;
    bool mismatch = may_differ(line->function) && !line->reason.bytes;
    operation->outcome = ok         ? HISTORY_OK
                         : !known   ? HISTORY_UNKNOWN
                         : mismatch ? HISTORY_MISMATCH
                                    : HISTORY_FAIL;
    operation->timed_out = history_is_timeout(operation->reason);
    operation->settled_ns = line->time_ns;
    operation->return_ns = known ? line->time_ns : HISTORY_NEVER;
    *flight = known ? FLIGHT_NONE : FLIGHT_RETIRED;
    return true;
}

/* Returns false without a change if the line needs the JSON parser. */
static bool scan(struct parser *parser, const char *text, size_t length)
{
    struct scan_line line;
    if (!scan_line(text, length, &line) || line.time_ns < parser->time_ns ||
        line.key.length >= HISTORY_KEY_MAX || parser->history->final.read)
        return false;
    int64_t *flight = hash_table_at(&parser->flight, line.process, FLIGHT_NONE);
    if (!(line.type == SCAN_INVOKE ? scan_invoke : scan_end)(parser, &line, flight))
        return false;
    parser->time_ns = line.time_ns;
    return true;
}

static int parse_line(struct parser *parser, const char *text, size_t length)
{
    if (scan(parser, text, length))
        return 0;
    size_t blank = 0;
    while (blank < length && strchr(" \t\r", text[blank]) && text[blank])
        blank++;
    if (blank == length)
        return 0;
    json_error_t cause;
    json_t *line = json_loadb(text, length, JSON_REJECT_DUPLICATES, &cause);
    if (!line)
        return refuse(parser, "not JSON: %s (column %d)", cause.text, cause.column);
    int result = on_line(parser, line);
    json_decref(line);
    return result;
}

int history_parse(const char *text, size_t length, const char *file, struct history *history,
                  struct error *error)
{
    *history = (struct history){0};
    struct parser parser = {.file = file, .history = history, .error = error};
    int result = 0;
    for (size_t at = 0; at < length && !result;) {
        const char *end = memchr(text + at, '\n', length - at);
        size_t here = end ? (size_t)(end - text) - at : length - at;
        parser.line++;
        result = parse_line(&parser, text + at, here);
        at += here + 1;
    }
    if (!result && parser.difference_lines.count > 0)
        result = check_differences(&parser);
    hash_table_free(&parser.difference_lines);
    hash_table_free(&parser.flight);
    if (result)
        history_free(history);
    return result;
}
