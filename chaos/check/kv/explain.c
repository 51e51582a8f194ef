/* Explains why a store of strings is not linearizable. It prints the operations of the
 * counterexample, names the get that shows the position of each append, and gives the reason in one
 * sentence. */
#include <string.h>

#include "chaos/check/kv/kv.h"
#include "chaos/check/kv/length.h"

enum { REPORTED_MAX = 200, STRING_MAX = 32 };

struct context {
    const struct kv_history *history;
    const struct kv_registers *registers;
    const struct check_linearizable *result;
    bool puts, emptied; /* whether the key had any put, and whether it had a put of "" */
    struct text *out;
};

static const struct kv_operation *operation_at(const struct context *context, size_t operation)
{
    return &context->history->operations[operation];
}

static const struct kv_role *role_of(const struct context *context, size_t operation)
{
    static const struct kv_role unknown = {.after = KV_NOBODY, .shown_by = KV_NOBODY};
    return context->registers->roles ? &context->registers->roles[operation] : &unknown;
}

/* Prints the operation's string, or only its end if it is long. */
static void append_string(const struct context *context, size_t operation)
{
    const struct kv_string *value = &operation_at(context, operation)->value;
    size_t length = value->length < STRING_MAX ? value->length : STRING_MAX;
    const char *end = text_get(&context->history->bytes) + value->at + value->length;
    text_append(context->out, "\"%s%.*s\"", length < value->length ? "..." : "", (int)length,
                end - length);
}

static const char *function_of(const struct kv_operation *operation)
{
    static const char *const functions[] = {"get", "put", "append"};
    return functions[operation->function];
}

static void explain_operation(const struct context *context, size_t operation)
{
    const struct kv_operation *one = operation_at(context, operation);
    const struct kv_role *role = role_of(context, operation);
    text_append(context->out, "  c%u %s ", one->process, function_of(one));
    append_string(context, operation);
    text_append(context->out, ", line %zu", one->invoke_line);
    if (one->end_line)
        text_append(context->out, " to %zu", one->end_line);
    if (one->function == KV_APPEND && role->shown_by != KV_NOBODY && !role->alike) {
        text_append(context->out, role->after == KV_START ? ": the first" : ": after ");
        if (role->after != KV_START)
            append_string(context, role->after);
        text_append(context->out, ", as the get of line %zu shows",
                    operation_at(context, role->shown_by)->end_line);
    }
    text_append(context->out, "\n");
}

/* Explains a get whose string is impossible at any time. */
static bool explain_impossible(const struct context *context, size_t get)
{
    uint32_t piece = role_of(context, get)->shown_by;
    if (operation_at(context, get)->function != KV_GET || role_of(context, get)->after != KV_NOBODY)
        return false;
    text_append(context->out, "line %zu read ", operation_at(context, get)->end_line);
    if (piece == KV_NOBODY) {
        text_append(context->out, "a string that does not consist of what was put and appended.\n");
        return true;
    }
    append_string(context, piece);
    uint32_t shown_by = role_of(context, piece)->shown_by;
    if (operation_at(context, piece)->function == KV_PUT)
        text_append(context->out, " after another string, but it was put, not appended.\n");
    else if (role_of(context, piece)->times > 1)
        text_append(context->out, " in more positions than it was appended.\n");
    else if (shown_by == get)
        text_append(context->out, " twice, but it was appended once.\n");
    else
        text_append(context->out,
                    " in a different position than line %zu, but it was appended once.\n",
                    operation_at(context, shown_by)->end_line);
    return true;
}

/* Returns true if the string after `operation` contains the piece that `change` wrote. */
static bool has(const struct context *context, size_t operation, size_t change)
{
    uint32_t at = operation_at(context, operation)->function == KV_GET
                      ? role_of(context, operation)->after
                      : (uint32_t)operation;
    while (at < KV_START && at != change)
        at = operation_at(context, at)->function == KV_APPEND ? role_of(context, at)->after
                                                              : KV_START;
    return at == change;
}

static void find_puts(struct context *context)
{
    for (size_t i = 0; i < context->history->count; i++) {
        const struct kv_operation *one = operation_at(context, i);
        bool put = one->function == KV_PUT && one->outcome != HISTORY_FAIL &&
                   strcmp(one->key, context->result->key) == 0;
        context->puts |= put;
        context->emptied |= put && one->value.length == 0;
    }
}

static bool same_value(const struct context *context, size_t one, size_t two)
{
    const char *bytes = text_get(&context->history->bytes);
    const struct kv_string *a = &operation_at(context, one)->value,
                           *b = &operation_at(context, two)->value;
    return a->length == b->length && memcmp(bytes + a->at, bytes + b->at, a->length) == 0;
}

/* Returns true for a put whose text was written more than once, and can therefore recur. */
static bool comes_again(const struct context *context, uint32_t change)
{
    return operation_at(context, change)->function == KV_PUT && role_of(context, change)->alike;
}

/* Returns true if the string that `later` saw cannot occur after `change`. Without puts, that holds
 * if it lacks the appended piece. With puts, it must also predate the change. Any change ends the
 * initial empty string, unless "" was put. */
static bool took_away(const struct context *context, size_t change, size_t later)
{
    const struct kv_operation *one = operation_at(context, change);
    uint32_t last = role_of(context, later)->after;
    if (one->function == KV_GET || one->value.length == 0 || last == KV_NOBODY)
        return false;
    if (last == KV_START && !context->emptied)
        return true;
    if (role_of(context, change)->alike || has(context, later, change))
        return false;
    if (!context->puts || last == KV_START)
        return !context->puts;
    if (!comes_again(context, last) && has(context, change, last))
        return true;
    while (last < KV_START &&
           (role_of(context, last)->alike || operation_at(context, last)->end >= one->invoke))
        last = operation_at(context, last)->function == KV_APPEND ? role_of(context, last)->after
                                                                  : KV_START;
    return last < KV_START;
}

/* Names the put that began the string, so that the missing piece is not blamed on a put. */
static void explain_root(const struct context *context, size_t operation)
{
    uint32_t root = role_of(context, operation)->after;
    while (root < KV_START && operation_at(context, root)->function == KV_APPEND)
        root = role_of(context, root)->after;
    if (root < KV_START)
        text_append(context->out, "; it began with the put of line %zu",
                    operation_at(context, root)->invoke_line);
}

/* Explains two results that are impossible because `early` returned before `later` was called. */
static bool explain_pair(const struct context *context, size_t early, size_t later)
{
    const struct kv_operation *one = operation_at(context, early),
                              *two = operation_at(context, later);
    if (one->end >= two->invoke)
        return false;
    if (took_away(context, early, later)) {
        if (two->function == KV_GET)
            text_append(context->out, "line %zu read", two->end_line);
        else
            append_string(context, later);
        text_append(context->out, "%s the string without ",
                    two->function == KV_GET ? "" : " was appended to");
        append_string(context, early);
        text_append(context->out, ", whose %s had returned in line %zu", function_of(one),
                    one->end_line);
        explain_root(context, later);
        text_append(context->out, ".\n");
    } else if (!context->puts && one->function == KV_GET && two->function == KV_GET &&
               two->value.length < one->value.length) {
        text_append(context->out,
                    "line %zu read a shorter string than line %zu, so it is a stale read.\n",
                    two->end_line, one->end_line);
    } else {
        return false;
    }
    return true;
}

/* Returns true if the operation may have had the same effect on the key as `change`. */
static bool does_same(const struct context *context, size_t operation, size_t change)
{
    const struct kv_operation *one = operation_at(context, operation);
    return one->function == operation_at(context, change)->function &&
           one->outcome != HISTORY_FAIL && same_value(context, operation, change) &&
           strcmp(one->key, context->result->key) == 0;
}

/* Explains an operation that saw a piece more often than writes of it had been invoked. */
static bool explain_early(const struct context *context, size_t operation)
{
    const struct kv_operation *one = operation_at(context, operation);
    uint32_t last = role_of(context, operation)->after, change = last;
    size_t called = 0, shown = 0;
    while (change < KV_START && operation_at(context, change)->invoke <= one->end)
        change = role_of(context, change)->after;
    if (change >= KV_START)
        return false;
    for (size_t i = 0; i < context->history->count && operation_at(context, i)->invoke <= one->end;
         i++)
        called += does_same(context, i, change);
    for (uint32_t at = last; at < KV_START; at = role_of(context, at)->after)
        shown += does_same(context, at, change);
    if (called >= shown || comes_again(context, change))
        return false;
    append_string(context, change);
    if (role_of(context, change)->alike)
        text_append(
            context->out,
            " had been appended %zu times by line %zu, but only %zu such appends had begun.\n",
            shown, one->end_line, called);
    else
        text_append(context->out, " was visible in line %zu, before line %zu invoked its %s.\n",
                    one->end_line, operation_at(context, change)->invoke_line,
                    function_of(operation_at(context, change)));
    return true;
}

/* Explains a get that has fewer copies of a piece than were acknowledged before it began. */
static bool explain_fewer(const struct context *context, size_t append, size_t get)
{
    const struct check_linearizable *result = context->result;
    size_t returned = 0, shown = 0;
    if (context->puts || !role_of(context, append)->alike ||
        operation_at(context, get)->function != KV_GET)
        return false;
    for (size_t i = 0; i < result->counterexample_count; i++)
        returned += operation_at(context, result->counterexample[i])->function == KV_APPEND &&
                    operation_at(context, result->counterexample[i])->end <
                        operation_at(context, get)->invoke &&
                    same_value(context, result->counterexample[i], append);
    for (uint32_t at = role_of(context, get)->after; at < KV_START;
         at = role_of(context, at)->after)
        shown += same_value(context, at, append);
    if (shown >= returned)
        return false;
    text_append(context->out, "line %zu read ", operation_at(context, get)->end_line);
    append_string(context, append);
    text_append(context->out, " %zu times, but %zu appends of it had returned.\n", shown, returned);
    return true;
}

/* Explains two appends that both directly follow a string that existed only once. */
static bool explain_fork(const struct context *context, size_t one, size_t other)
{
    uint32_t before = role_of(context, one)->after;
    if (operation_at(context, one)->function != KV_APPEND ||
        operation_at(context, other)->function != KV_APPEND || role_of(context, one)->alike ||
        role_of(context, other)->alike || before == KV_NOBODY ||
        role_of(context, other)->after != before ||
        (before == KV_START ? context->emptied : comes_again(context, before)))
        return false;
    append_string(context, one);
    text_append(context->out, " and ");
    append_string(context, other);
    text_append(context->out, before == KV_START ? " were both appended to the empty string"
                                                 : " were both appended directly after ");
    if (before != KV_START)
        append_string(context, before);
    text_append(context->out, ", so neither append saw the other.\n");
    return true;
}

static bool explain_pairs(const struct context *context)
{
    const struct check_linearizable *result = context->result;
    for (size_t i = 0; i < result->counterexample_count; i++)
        if (explain_early(context, result->counterexample[i]) ||
            (operation_at(context, result->counterexample[i])->function == KV_APPEND &&
             role_of(context, result->counterexample[i])->shown_by != KV_NOBODY &&
             explain_early(context, role_of(context, result->counterexample[i])->shown_by)))
            return true;
    for (size_t i = 0; i < result->counterexample_count; i++)
        for (size_t j = 0; j < result->counterexample_count; j++)
            if (i != j &&
                (explain_pair(context, result->counterexample[i], result->counterexample[j]) ||
                 explain_fewer(context, result->counterexample[i], result->counterexample[j])))
                return true;
    for (size_t i = 0; i < result->counterexample_count; i++)
        for (size_t j = 0; j < i; j++)
            if (explain_fork(context, result->counterexample[j], result->counterexample[i]))
                return true;
    return false;
}

static bool explain_short(const struct context *context)
{
    struct kv_shortfall found;
    if (!kv_length_find(context->history, context->result->key, &found))
        return false;
    size_t before = found.since ? found.since->value.length : 0;
    text_append(context->out,
                "line %zu read a string of length %zu, but the length had to be at least %zu: ",
                found.get->end_line, found.get->value.length, before + found.bytes);
    if (found.since)
        text_append(context->out, "%zu at the %s of line %zu%s", before, function_of(found.since),
                    found.since->end_line, found.appends ? ", then " : "");
    if (found.appends)
        text_append(context->out, "%zu from %zu append%s that had returned", found.bytes,
                    found.appends, found.appends == 1 ? "" : "s");
    text_append(context->out, ".\n");
    return true;
}

/* Explains what the gets show about the counterexample, if that is known. It looks for pairs only
 * in a small one. */
static bool explain_roles(const struct context *context)
{
    const struct check_linearizable *result = context->result;
    if (!context->registers->roles)
        return false;
    for (size_t i = 0; i < result->counterexample_count; i++)
        if (explain_impossible(context, result->counterexample[i]))
            return true;
    return result->counterexample_count <= REPORTED_MAX && explain_pairs(context);
}

size_t kv_explain(const struct kv_history *history, const struct kv_registers *registers,
                  const struct check_linearizable *result, struct text *out)
{
    struct context context = {history, registers, result, false, false, out};
    if (result->counterexample_count > REPORTED_MAX)
        text_append(out, "  %zu operations have no valid order\n", result->counterexample_count);
    else
        for (size_t i = 0; i < result->counterexample_count; i++)
            explain_operation(&context, result->counterexample[i]);
    text_append(out, "  why: ");
    size_t reason = out->length;
    find_puts(&context);
    if (!explain_roles(&context) && !explain_short(&context))
        text_append(out, "in every order of these operations, one of them sees a string that the "
                         "key does not hold.\n");
    return reason;
}
