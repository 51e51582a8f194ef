/* Explains why a store of strings is not linearizable. It prints the operations of the
 * counterexample, names the get that shows the position of each append, and gives the reason in one
 * sentence. */
#include <string.h>

#include "chaos/check/kv/kv.h"
#include "chaos/check/kv/length.h"

enum { REPORTED_MAX = 200, STRING_MAX = 32 };

struct event_log {
    const struct kv_history *history;
    const struct kv_registers *registers;
    const struct check_linearizable *result;
    bool puts, emptied; /* something was put under the key, so that strings may go; "" was */
    struct text *out;
};

static const struct kv_operation *operation_at(const struct event_log *event_log, size_t operation)
{
    return &event_log->history->operations[operation];
}

static const struct kv_role *role_of(const struct event_log *event_log, size_t operation)
{
    static const struct kv_role unknown = {.after = KV_NOBODY, .shown_by = KV_NOBODY};
    return event_log->registers->roles ? &event_log->registers->roles[operation] : &unknown;
}

/* Its end, where it is long. */
static void append_string(const struct event_log *event_log, size_t operation)
{
    const struct kv_string *value = &operation_at(event_log, operation)->value;
    size_t length = value->length < STRING_MAX ? value->length : STRING_MAX;
    const char *end = text_get(&event_log->history->bytes) + value->at + value->length;
    text_append(event_log->out, "\"%s%.*s\"", length < value->length ? "..." : "", (int)length,
                end - length);
}

static const char *function_of(const struct kv_operation *operation)
{
    static const char *const functions[] = {"get", "put", "append"};
    return functions[operation->function];
}

static void explain_operation(const struct event_log *event_log, size_t operation)
{
    const struct kv_operation *one = operation_at(event_log, operation);
    const struct kv_role *role = role_of(event_log, operation);
    text_append(event_log->out, "  c%u %s ", one->process, function_of(one));
    append_string(event_log, operation);
    text_append(event_log->out, ", line %zu", one->invoke_line);
    if (one->end_line)
        text_append(event_log->out, " to %zu", one->end_line);
    if (one->function == KV_APPEND && role->shown_by != KV_NOBODY && !role->alike) {
        text_append(event_log->out, role->after == KV_START ? ": the first" : ": after ");
        if (role->after != KV_START)
            append_string(event_log, role->after);
        text_append(event_log->out, ", as the get of line %zu shows",
                    operation_at(event_log, role->shown_by)->end_line);
    }
    text_append(event_log->out, "\n");
}

/* A string that can't have come about, whenever it was read. */
static bool explain_strange(const struct event_log *event_log, size_t get)
{
    uint32_t piece = role_of(event_log, get)->shown_by;
    if (operation_at(event_log, get)->function != KV_GET ||
        role_of(event_log, get)->after != KV_NOBODY)
        return false;
    text_append(event_log->out, "line %zu read ", operation_at(event_log, get)->end_line);
    if (piece == KV_NOBODY) {
        text_append(event_log->out,
                    "a string that does not consist of what was put and appended.\n");
        return true;
    }
    append_string(event_log, piece);
    uint32_t shown_by = role_of(event_log, piece)->shown_by;
    if (operation_at(event_log, piece)->function == KV_PUT)
        text_append(event_log->out, " after another string, but it was put, not appended.\n");
    else if (role_of(event_log, piece)->times > 1)
        text_append(event_log->out, " in more positions than it was appended.\n");
    else if (shown_by == get)
        text_append(event_log->out, " twice, but it was appended once.\n");
    else
        text_append(event_log->out,
                    " in a different position than line %zu, but it was appended once.\n",
                    operation_at(event_log, shown_by)->end_line);
    return true;
}

/* Is what `change` appended in the string that is there after `operation`? */
static bool has(const struct event_log *event_log, size_t operation, size_t change)
{
    uint32_t at = operation_at(event_log, operation)->function == KV_GET
                      ? role_of(event_log, operation)->after
                      : (uint32_t)operation;
    while (at < KV_START && at != change)
        at = operation_at(event_log, at)->function == KV_APPEND ? role_of(event_log, at)->after
                                                                : KV_START;
    return at == change;
}

static void find_puts(struct event_log *event_log)
{
    for (size_t i = 0; i < event_log->history->count; i++) {
        const struct kv_operation *one = operation_at(event_log, i);
        bool put = one->function == KV_PUT && one->outcome != HISTORY_FAIL &&
                   strcmp(one->key, event_log->result->key) == 0;
        event_log->puts |= put;
        event_log->emptied |= put && one->value.length == 0;
    }
}

static bool same_value(const struct event_log *event_log, size_t one, size_t two)
{
    const char *bytes = text_get(&event_log->history->bytes);
    const struct kv_string *a = &operation_at(event_log, one)->value,
                           *b = &operation_at(event_log, two)->value;
    return a->length == b->length && memcmp(bytes + a->at, bytes + b->at, a->length) == 0;
}

/* Was it put more than once, so that it may have been there again? */
static bool comes_again(const struct event_log *event_log, uint32_t change)
{
    return operation_at(event_log, change)->function == KV_PUT && role_of(event_log, change)->alike;
}

/* Was the string gone for ever that `later` saw, when `change` had come? Without puts it was, if it
 * hasn't what was appended; with them, if it belongs to what was changed, or was there before. What
 * was there at first goes with every change. */
static bool took_away(const struct event_log *event_log, size_t change, size_t later)
{
    const struct kv_operation *one = operation_at(event_log, change);
    uint32_t last = role_of(event_log, later)->after;
    if (one->function == KV_GET || one->value.length == 0 || last == KV_NOBODY)
        return false;
    if (last == KV_START && !event_log->emptied)
        return true;
    if (role_of(event_log, change)->alike || has(event_log, later, change))
        return false;
    if (!event_log->puts || last == KV_START)
        return !event_log->puts;
    if (!comes_again(event_log, last) && has(event_log, change, last))
        return true;
    while (last < KV_START &&
           (role_of(event_log, last)->alike || operation_at(event_log, last)->end >= one->invoke))
        last = operation_at(event_log, last)->function == KV_APPEND
                   ? role_of(event_log, last)->after
                   : KV_START;
    return last < KV_START;
}

/* So that nobody thinks that a put took away what is missing. */
static void explain_root(const struct event_log *event_log, size_t operation)
{
    uint32_t root = role_of(event_log, operation)->after;
    while (root < KV_START && operation_at(event_log, root)->function == KV_APPEND)
        root = role_of(event_log, root)->after;
    if (root < KV_START)
        text_append(event_log->out, "; it began with the put of line %zu",
                    operation_at(event_log, root)->invoke_line);
}

/* Does what they did contradict that `early` had returned when `later` was called? */
static bool explain_pair(const struct event_log *event_log, size_t early, size_t later)
{
    const struct kv_operation *one = operation_at(event_log, early),
                              *two = operation_at(event_log, later);
    if (one->end >= two->invoke)
        return false;
    if (took_away(event_log, early, later)) {
        if (two->function == KV_GET)
            text_append(event_log->out, "line %zu read", two->end_line);
        else
            append_string(event_log, later);
        text_append(event_log->out, "%s the string without ",
                    two->function == KV_GET ? "" : " was appended to");
        append_string(event_log, early);
        text_append(event_log->out, ", whose %s had returned in line %zu", function_of(one),
                    one->end_line);
        explain_root(event_log, later);
        text_append(event_log->out, ".\n");
    } else if (!event_log->puts && one->function == KV_GET && two->function == KV_GET &&
               two->value.length < one->value.length) {
        text_append(event_log->out,
                    "line %zu read a shorter string than line %zu, so it is a stale read.\n",
                    two->end_line, one->end_line);
    } else {
        return false;
    }
    return true;
}

/* Does it do the same to the key as `change`, or may have? */
static bool does_same(const struct event_log *event_log, size_t operation, size_t change)
{
    const struct kv_operation *one = operation_at(event_log, operation);
    return one->function == operation_at(event_log, change)->function &&
           one->outcome != HISTORY_FAIL && same_value(event_log, operation, change) &&
           strcmp(one->key, event_log->result->key) == 0;
}

/* Did it return when what it shows had not been called as often? */
static bool explain_early(const struct event_log *event_log, size_t operation)
{
    const struct kv_operation *one = operation_at(event_log, operation);
    uint32_t last = role_of(event_log, operation)->after, change = last;
    size_t called = 0, shown = 0;
    while (change < KV_START && operation_at(event_log, change)->invoke <= one->end)
        change = role_of(event_log, change)->after;
    if (change >= KV_START)
        return false;
    for (size_t i = 0;
         i < event_log->history->count && operation_at(event_log, i)->invoke <= one->end; i++)
        called += does_same(event_log, i, change);
    for (uint32_t at = last; at < KV_START; at = role_of(event_log, at)->after)
        shown += does_same(event_log, at, change);
    if (called >= shown || comes_again(event_log, change))
        return false;
    append_string(event_log, change);
    if (role_of(event_log, change)->alike)
        text_append(
            event_log->out,
            " had been appended %zu times by line %zu, but only %zu such appends had begun.\n",
            shown, one->end_line, called);
    else
        text_append(event_log->out, " was visible in line %zu, before line %zu invoked its %s.\n",
                    one->end_line, operation_at(event_log, change)->invoke_line,
                    function_of(operation_at(event_log, change)));
    return true;
}

/* Did more appends of the same return before the get than it shows? */
static bool explain_fewer(const struct event_log *event_log, size_t append, size_t get)
{
    const struct check_linearizable *result = event_log->result;
    size_t returned = 0, shown = 0;
    if (event_log->puts || !role_of(event_log, append)->alike ||
        operation_at(event_log, get)->function != KV_GET)
        return false;
    for (size_t i = 0; i < result->counterexample_count; i++)
        returned += operation_at(event_log, result->counterexample[i])->function == KV_APPEND &&
                    operation_at(event_log, result->counterexample[i])->end <
                        operation_at(event_log, get)->invoke &&
                    same_value(event_log, result->counterexample[i], append);
    for (uint32_t at = role_of(event_log, get)->after; at < KV_START;
         at = role_of(event_log, at)->after)
        shown += same_value(event_log, at, append);
    if (shown >= returned)
        return false;
    text_append(event_log->out, "line %zu read ", operation_at(event_log, get)->end_line);
    append_string(event_log, append);
    text_append(event_log->out, " %zu times, but %zu appends of it had returned.\n", shown,
                returned);
    return true;
}

/* Were both appended to the same string, which was there once? */
static bool explain_fork(const struct event_log *event_log, size_t one, size_t other)
{
    uint32_t before = role_of(event_log, one)->after;
    if (operation_at(event_log, one)->function != KV_APPEND ||
        operation_at(event_log, other)->function != KV_APPEND || role_of(event_log, one)->alike ||
        role_of(event_log, other)->alike || before == KV_NOBODY ||
        role_of(event_log, other)->after != before ||
        (before == KV_START ? event_log->emptied : comes_again(event_log, before)))
        return false;
    append_string(event_log, one);
    text_append(event_log->out, " and ");
    append_string(event_log, other);
    text_append(event_log->out, before == KV_START ? " were both appended to the empty string"
                                                   : " were both appended directly after ");
    if (before != KV_START)
        append_string(event_log, before);
    text_append(event_log->out, ", so neither append saw the other.\n");
    return true;
}

static bool explain_pairs(const struct event_log *event_log)
{
    const struct check_linearizable *result = event_log->result;
    for (size_t i = 0; i < result->counterexample_count; i++)
        if (explain_early(event_log, result->counterexample[i]) ||
            (operation_at(event_log, result->counterexample[i])->function == KV_APPEND &&
             role_of(event_log, result->counterexample[i])->shown_by != KV_NOBODY &&
             explain_early(event_log, role_of(event_log, result->counterexample[i])->shown_by)))
            return true;
    for (size_t i = 0; i < result->counterexample_count; i++)
        for (size_t j = 0; j < result->counterexample_count; j++)
            if (i != j &&
                (explain_pair(event_log, result->counterexample[i], result->counterexample[j]) ||
                 explain_fewer(event_log, result->counterexample[i], result->counterexample[j])))
                return true;
    for (size_t i = 0; i < result->counterexample_count; i++)
        for (size_t j = 0; j < i; j++)
            if (explain_fork(event_log, result->counterexample[j], result->counterexample[i]))
                return true;
    return false;
}

static bool explain_short(const struct event_log *event_log)
{
    struct kv_shortfall found;
    if (!kv_length_find(event_log->history, event_log->result->key, &found))
        return false;
    size_t before = found.since ? found.since->value.length : 0;
    text_append(event_log->out,
                "line %zu read a string of length %zu, but the length had to be at least %zu: ",
                found.get->end_line, found.get->value.length, before + found.bytes);
    if (found.since)
        text_append(event_log->out, "%zu at the %s of line %zu%s", before, function_of(found.since),
                    found.since->end_line, found.appends ? ", then " : "");
    if (found.appends)
        text_append(event_log->out, "%zu from %zu append%s that had returned", found.bytes,
                    found.appends, found.appends == 1 ? "" : "s");
    text_append(event_log->out, ".\n");
    return true;
}

/* Explains what the gets show about the counterexample, if that is known. It looks for pairs only
 * in a small one. */
static bool explain_roles(const struct event_log *event_log)
{
    const struct check_linearizable *result = event_log->result;
    if (!event_log->registers->roles)
        return false;
    for (size_t i = 0; i < result->counterexample_count; i++)
        if (explain_strange(event_log, result->counterexample[i]))
            return true;
    return result->counterexample_count <= REPORTED_MAX && explain_pairs(event_log);
}

size_t kv_explain(const struct kv_history *history, const struct kv_registers *registers,
                  const struct check_linearizable *result, struct text *out)
{
    struct event_log event_log = {history, registers, result, false, false, out};
    if (result->counterexample_count > REPORTED_MAX)
        text_append(out, "  %zu operations have no valid order\n", result->counterexample_count);
    else
        for (size_t i = 0; i < result->counterexample_count; i++)
            explain_operation(&event_log, result->counterexample[i]);
    text_append(out, "  why: ");
    size_t reason = out->length;
    find_puts(&event_log);
    if (!explain_roles(&event_log) && !explain_short(&event_log))
        text_append(out, "in every order of these operations, one of them sees a string that the "
                         "key does not hold.\n");
    return reason;
}
