/* Theory of operation. `flight` holds the latest call of each process, so that a second invocation
 * and a completion of nothing are refused. A process may continue after an :info.
 *
 * Tests add fields of their own to operations. A field can change what an operation asks for only
 * if its invocation has it, and it can tell operations apart only if its value varies. Such a field
 * might name a register or a table, so it is refused. Any other unknown field is an annotation,
 * unless an :ok has it and its name suggests a key or a result.
 *
 * The order of the events is the order in real time. Older versions of Jepsen read the clock before
 * they append to the history, so their :time values are slightly out of order. That is recorded in
 * conflict_line, and the caller finds out whether it affects the verdict. */
#include "chaos/history/call.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/history/jepsen.h"
#include "chaos/history/names.h"
#include "proxy/base/array.h"
#include "proxy/base/hash_table.h"
#include "proxy/base/sorted.h"

#define NAMED_PROCESS UINT32_C(0x80000000) /* Named processes count from here while reading. */

struct pairing {
    const struct event_source *source;
    struct calls *calls;
    struct hash_table flight;
    struct names processes;
    uint32_t next_process; /* It is higher than all numeric processes. */
    size_t events;
    uint64_t position; /* the position of the current event */
    double time;       /* the time of the current event, or NAN */
    int64_t epoch;     /* The first :time. A double cannot hold nanoseconds since 1970. */
    int64_t index;     /* The highest :index so far. */
    double latest_invoke, latest_end;
    size_t untimed_line;                        /* A client's event without :time, or 0. */
    struct event_field first[EVENT_FIELDS_MAX]; /* The unknown fields of the first call. */
    size_t first_count, first_line;
};

#define REFUSE(...) event_refuse(pairing->source, event->line, __VA_ARGS__)

/* ---- Order and time -------------------------------------------------------------------------- */

static int take_position(struct pairing *pairing, const struct event *event)
{
    bool timed = event->time_ns.type != EDN_ABSENT;
    if (pairing->events++ > 0 && timed != pairing->calls->timed)
        return REFUSE("either all events or none must have \"time_ns\"");
    pairing->calls->timed = timed;
    if (timed && (event->time_ns.type != EDN_INTEGER || edn_integer(event->time_ns) < 0))
        return REFUSE("\"time_ns\" must be an integer of 0 or more");
    uint64_t position = timed ? (uint64_t)edn_integer(event->time_ns) : event->position;
    if (position < pairing->position)
        return REFUSE("time runs backwards: %llu after %llu", (unsigned long long)position,
                      (unsigned long long)pairing->position);
    pairing->position = position;
    int64_t index = event->index.type == EDN_INTEGER ? edn_integer(event->index) : -1;
    if (index >= 0 && index < pairing->index)
        return REFUSE("the :index %lld follows %lld, but events must be in the order in which they "
                      "happened",
                      (long long)index, (long long)pairing->index);
    pairing->index = index > pairing->index ? index : pairing->index;
    return 0;
}

static int take_time(struct pairing *pairing, const struct event *event)
{
    char digits[40] = "", *end = digits;
    pairing->time = NAN;
    if (edn_is_nothing(event->time)) {
        pairing->untimed_line = event->line;
        return 0;
    }
    if (event->time.type == EDN_INTEGER) {
        pairing->epoch = pairing->calls->count == 0 ? edn_integer(event->time) : pairing->epoch;
        pairing->time = (double)((__int128)edn_integer(event->time) - pairing->epoch);
        return 0;
    }
    if (event->time.length < sizeof(digits))
        memcpy(digits, event->time.at, event->time.length);
    pairing->time = strtod(digits, &end) - (double)pairing->epoch;
    if (end == digits || *end || !isfinite(pairing->time))
        return REFUSE(":time must be a number; to rely on the order of the events alone, use "
                      "--ignore-field time");
    return 0;
}

/* Only the order between an invocation and a definite completion means anything. */
static void note_conflict(struct pairing *pairing, const struct event *event, bool invoke)
{
    double *own = invoke ? &pairing->latest_invoke : &pairing->latest_end;
    double other = invoke ? pairing->latest_end : pairing->latest_invoke;
    if (pairing->time < other && !pairing->calls->conflict_line)
        pairing->calls->conflict_line = event->line;
    *own = pairing->time > *own ? pairing->time : *own;
}

/* ---- Unknown fields -------------------------------------------------------------------------- */

/* Returns one of `fields` that has another value in `others`, or NULL. With `required`, a field
 * that `others` lacks also differs. */
static const struct event_field *find_difference(const struct event_field *fields, size_t count,
                                                 const struct event_field *others,
                                                 size_t other_count, bool required)
{
    for (size_t i = 0; i < count; i++) {
        struct edn other = {0};
        for (size_t j = 0; j < other_count; j++)
            other = edn_equal(fields[i].name, others[j].name) ? others[j].value : other;
        if ((required || other.type != EDN_ABSENT) && !edn_equal(fields[i].value, other))
            return &fields[i];
    }
    return NULL;
}

/* Returns a field that the first invocation lacks and that seems to hold a key or a result. */
static const struct event_field *find_meaningful(const struct pairing *pairing,
                                                 const struct event *event)
{
    static const char *const names[] = {
        "k",   "keys",    "reg",      "register", "object",  "obj",      "table",
        "row", "counter", "set",      "queue",    "lock",    "account",  "v",
        "val", "values",  "result",   "read",     "success", "success?", "ok",
        "ok?", "swapped", "swapped?", "applied",  "applied?"};
    for (size_t i = 0; i < event->unknown_count; i++)
        for (size_t j = 0; j < sizeof(names) / sizeof(names[0]); j++)
            if (edn_is_named(event->unknown[i].name, names[j]) &&
                find_difference(&event->unknown[i], 1, pairing->first, pairing->first_count, true))
                return &event->unknown[i];
    return NULL;
}

/* `begins` means that the event begins a call. `expects_result` means that the call has no
 * argument. */
static int check_unknown_fields(struct pairing *pairing, const struct event *event, bool begins,
                                bool expects_result)
{
    if (pairing->first_line == 0) {
        pairing->first_line = event->line;
        for (size_t i = 0; i < event->unknown_count; i++)
            pairing->first[pairing->first_count++] = event->unknown[i];
        return 0;
    }
    const struct event_field *field = find_difference(event->unknown, event->unknown_count,
                                                      pairing->first, pairing->first_count, begins);
    if (!field && begins)
        field = find_difference(pairing->first, pairing->first_count, event->unknown,
                                event->unknown_count, true);
    if (!field && edn_is_named(event->type, "ok"))
        field = find_meaningful(pairing, event);
    if (!field && expects_result && event->value.type == EDN_ABSENT &&
        edn_is_named(event->type, "ok") && event->unknown_count > pairing->first_count)
        field = &event->unknown[event->unknown_count - 1]; /* It may hold the result. */
    if (!field)
        return 0;
    return REFUSE("the unknown field :%.*s differs between operations, so it may change their "
                  "meaning; if it does not, use --ignore-field %.*s",
                  EVENT_QUOTE(field->name), EVENT_QUOTE(field->name));
}

static int take_fields(void *context, const struct event *event)
{
    bool invoke = edn_is_named(event->type, "invoke");
    bool has_result = edn_is_named(event->type, "ok") && event->value.type != EDN_ABSENT;
    return invoke || has_result ? check_unknown_fields(context, event, invoke, false) : 0;
}

int calls_check_fields(const struct event_source *source)
{
    struct pairing pairing = {.source = source};
    return event_read_all(source, take_fields, &pairing);
}

/* ---- Pairing --------------------------------------------------------------------------------- */

static int take_process(struct pairing *pairing, const struct event *event, uint32_t *process)
{
    struct edn name = edn_name(event->process), value = event->process, number;
    struct edn_reader digits = {.at = name.at, .end = name.at + name.length};
    if (edn_read(&digits, &number) && number.type == EDN_INTEGER && digits.at == digits.end)
        value = number; /* The process "1" is the process 1. */
    if (edn_is_collection(value) || (value.type == EDN_INTEGER && edn_integer(value) < 0))
        return REFUSE("the process must be an integer of 0 or more, or a name");
    if (edn_is_nothing(value)) {
        *process = CALL_NO_PROCESS;
    } else if (value.type == EDN_INTEGER && edn_integer(value) < NAMED_PROCESS) {
        *process = (uint32_t)edn_integer(value);
        if (*process >= pairing->next_process)
            pairing->next_process = *process + 1;
    } else {
        *process = NAMED_PROCESS + (uint32_t)names_index(&pairing->processes, value);
    }
    return 0;
}

static struct call *begin_call(struct pairing *pairing, const struct event *event, uint32_t process)
{
    struct calls *calls = pairing->calls;
    size_t capacity = calls->capacity;
    ARRAY_RESERVE(calls->items, calls->capacity, calls->count + 1);
    if (calls->timed) {
        if (capacity != calls->capacity)
            calls->origins =
                memory_resize(calls->origins, calls->capacity, sizeof(*calls->origins));
        calls->origins[calls->count] = (struct call_origin){event->node, event->client};
    }
    *hash_table_at(&pairing->flight, process, 0) = (int64_t)calls->count;
    calls->items[calls->count] = (struct call){.name = event->function,
                                               .key = event->key,
                                               .argument = event->value,
                                               .invoke = calls->uninvoked ? 0 : pairing->position,
                                               .end = HISTORY_NEVER,
                                               .invoke_time = pairing->time,
                                               .end_time = NAN,
                                               .line = event->line,
                                               .number = calls->count,
                                               .process = process,
                                               .outcome = HISTORY_UNKNOWN};
    return &calls->items[calls->count++];
}

static int end_call(struct pairing *pairing, const struct event *event, struct call *call)
{
    if (event->function.type != EDN_ABSENT &&
        !edn_equal(edn_name(event->function), edn_name(call->name)))
        return REFUSE("the completion has another :f than its invocation on line %zu", call->line);
    if (event->key.type != EDN_ABSENT && !edn_equal(event->key, call->key))
        return REFUSE("the completion has another :key than its invocation on line %zu",
                      call->line);
    call->outcome = edn_is_named(event->type, "ok")     ? HISTORY_OK
                    : edn_is_named(event->type, "fail") ? HISTORY_FAIL
                                                        : HISTORY_UNKNOWN;
    call->result = event->value;
    call->error = event->error;
    call->end = pairing->position;
    call->end_time = pairing->time;
    call->end_line = event->line;
    if (call->outcome != HISTORY_UNKNOWN)
        note_conflict(pairing, event, false);
    return 0;
}

[[nodiscard]]
static int pair(struct pairing *pairing, const struct event *event, uint32_t process, bool invoke)
{
    struct calls *calls = pairing->calls;
    int64_t latest = hash_table_get(&pairing->flight, process, -1);
    struct call *call = latest < 0 ? NULL : &calls->items[latest];
    bool open = call && call->end_line == 0;
    calls->uninvoked |= calls->count == 0 && !invoke;
    if (invoke && calls->uninvoked)
        return event_refuse(pairing->source, pairing->first_line,
                            "this completion has no invocation");
    if (invoke && open)
        return REFUSE("the process invokes an operation while its operation on line %zu is still "
                      "in flight",
                      call->line);
    if (!invoke && !open && !calls->uninvoked)
        return REFUSE("this completion has no invocation");
    if (call && pairing->time < (open ? call->invoke_time : call->end_time))
        return REFUSE("the :time is earlier than that of the same process's event on line %zu; to "
                      "rely on the order of the events alone, use --ignore-field time",
                      open ? call->line : call->end_line);
    if (check_unknown_fields(pairing, event, !open, !open || edn_is_nothing(call->argument)))
        return -EINVAL;
    if (!open)
        call = begin_call(pairing, event, process);
    if (invoke)
        note_conflict(pairing, event, true);
    return invoke ? 0 : end_call(pairing, event, call);
}

static bool has_client_function(const struct event *event)
{
    if (edn_is_named(event->function, "transfer")) /* A nemesis may transfer leadership. */
        return edn_member(event->value, "amount").type != EDN_ABSENT;
    return jepsen_knows(event->function, event->value);
}

/* A nemesis changes no data, unless the test has used it as a client. */
static int take_nemesis_event(struct pairing *pairing, const struct event *event)
{
    if (edn_is_named(event->type, "ok") && has_client_function(event))
        return REFUSE("the nemesis performs %.*s, which is an operation of a client",
                      EVENT_QUOTE(event->function));
    pairing->calls->nemesis_events++;
    return 0;
}

/* A nemesis may have any name, or the number -1. It is recognized by an :info that has no
 * invocation and no function of a client. */
static bool is_fault(struct pairing *pairing, const struct event *event)
{
    uint32_t process = 0;
    if (!edn_is_named(event->type, "info") || edn_is_nothing(event->function) ||
        has_client_function(event))
        return false;
    if (event->process.type == EDN_INTEGER)
        return edn_integer(event->process) == -1;
    return edn_name(event->process).length > 0 && take_process(pairing, event, &process) == 0 &&
           process >= NAMED_PROCESS && hash_table_get(&pairing->flight, process, -1) < 0;
}

[[nodiscard]]
static int take_event(void *context, const struct event *event)
{
    struct pairing *pairing = context;
    uint32_t process = 0;
    if (take_position(pairing, event))
        return -EINVAL;
    if (event_is_nemesis(event->process) || is_fault(pairing, event))
        return take_nemesis_event(pairing, event);
    bool invoke = edn_is_named(event->type, "invoke");
    if (!invoke && !edn_is_named(event->type, "ok") && !edn_is_named(event->type, "fail") &&
        !edn_is_named(event->type, "info"))
        return REFUSE("the type must be :invoke, :ok, :fail or :info");
    if (take_process(pairing, event, &process) || take_time(pairing, event))
        return -EINVAL;
    return pair(pairing, event, process, invoke);
}

int calls_read(const struct event_source *source, struct calls *calls)
{
    struct pairing pairing = {
        .source = source, .calls = calls, .latest_invoke = -INFINITY, .latest_end = -INFINITY};
    *calls = (struct calls){.lines = event_notation(source) == EVENT_LINES};
    int result = event_read_all(source, take_event, &pairing);
    for (size_t i = 0; i < calls->count; i++) {
        uint32_t *process = &calls->items[i].process;
        if (*process >= NAMED_PROCESS && *process != CALL_NO_PROCESS)
            *process = *process - NAMED_PROCESS + pairing.next_process;
    }
    hash_table_free(&pairing.flight);
    names_free(&pairing.processes);
    if (!result && calls->conflict_line && pairing.untimed_line)
        return event_refuse(source, calls->conflict_line,
                            "the :time contradicts the order of the events, and line %zu has no "
                            ":time; to rely on the order alone, use --ignore-field time",
                            pairing.untimed_line);
    return result;
}

/* ---- Sorting --------------------------------------------------------------------------------- */

struct moment {
    double time;
    uint64_t *position;
};

static int compare_moments(const void *left, const void *right)
{
    const struct moment *a = left, *b = right;
    return COMPARE(a->time, b->time) ?: COMPARE(*a->position, *b->position);
}

void calls_renumber_by_time(struct calls *calls)
{
    struct moment *moments = memory_allocate_zeroed(2 * calls->count, sizeof(*moments));
    size_t count = 0;
    for (size_t i = 0; i < calls->count; i++) {
        struct call *call = &calls->items[i];
        moments[count++] = (struct moment){call->invoke_time, &call->invoke};
        if (call->end_line)
            moments[count++] = (struct moment){call->end_time, &call->end};
    }
    qsort(moments, count, sizeof(*moments), compare_moments);
    for (size_t i = 0; i < count; i++)
        *moments[i].position = i + 1;
    free(moments);
    calls_sort(calls);
}

static int compare_calls(const void *left, const void *right)
{
    const struct call *a = left, *b = right;
    int order = COMPARE(a->part, b->part) ?: COMPARE(a->invoke, b->invoke);
    return order ?: COMPARE(a->number, b->number);
}

void calls_sort(struct calls *calls)
{
    if (calls->count > 0)
        qsort(calls->items, calls->count, sizeof(*calls->items), compare_calls);
}
