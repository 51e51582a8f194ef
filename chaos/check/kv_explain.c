/* Explains why a store of strings is not linearizable. It prints the operations of the
 * counterexample, names the get that shows the position of each append, and gives the reason in one
 * sentence. */
#include <string.h>

#include "chaos/check/kv.h"
#include "chaos/check/kv_length.h"

enum { TOLD_MAX = 200, STRING_MAX = 32 };

struct story {
    const struct kv_history *history;
    const struct kv_registers *registers;
    const struct check_linearizable *result;
    bool puts, emptied; /* something was put under the key, so that strings may go; "" was */
    struct text *out;
};

static const struct kv_operation *told(const struct story *story, size_t operation)
{
    return &story->history->operations[operation];
}

static const struct kv_role *role_of(const struct story *story, size_t operation)
{
    static const struct kv_role unknown = {.after = KV_NOBODY, .shown_by = KV_NOBODY};
    return story->registers->roles ? &story->registers->roles[operation] : &unknown;
}

/* Its end, where it is long. */
static void append_string(const struct story *story, size_t operation)
{
    const struct kv_string *value = &told(story, operation)->value;
    size_t length = value->length < STRING_MAX ? value->length : STRING_MAX;
    const char *end = text_get(&story->history->bytes) + value->at + value->length;
    text_append(story->out, "\"%s%.*s\"", length < value->length ? "..." : "", (int)length,
                end - length);
}

static const char *function_of(const struct kv_operation *operation)
{
    static const char *const functions[] = {"get", "put", "append"};
    return functions[operation->function];
}

static void tell_operation(const struct story *story, size_t operation)
{
    const struct kv_operation *one = told(story, operation);
    const struct kv_role *role = role_of(story, operation);
    text_append(story->out, "  c%u %s ", one->process, function_of(one));
    append_string(story, operation);
    text_append(story->out, ", line %zu", one->invoke_line);
    if (one->end_line)
        text_append(story->out, " to %zu", one->end_line);
    if (one->function == KV_APPEND && role->shown_by != KV_NOBODY && !role->alike) {
        text_append(story->out, role->after == KV_START ? ": the first" : ": after ");
        if (role->after != KV_START)
            append_string(story, role->after);
        text_append(story->out, ", as the get of line %zu shows",
                    told(story, role->shown_by)->end_line);
    }
    text_append(story->out, "\n");
}

/* A string that can't have come about, whenever it was read. */
static bool tell_strange(const struct story *story, size_t get)
{
    uint32_t piece = role_of(story, get)->shown_by;
    if (told(story, get)->function != KV_GET || role_of(story, get)->after != KV_NOBODY)
        return false;
    text_append(story->out, "line %zu read ", told(story, get)->end_line);
    if (piece == KV_NOBODY) {
        text_append(story->out, "a string that does not consist of what was put and appended.\n");
        return true;
    }
    append_string(story, piece);
    uint32_t shown_by = role_of(story, piece)->shown_by;
    if (told(story, piece)->function == KV_PUT)
        text_append(story->out, " after another string, but it was put, not appended.\n");
    else if (role_of(story, piece)->times > 1)
        text_append(story->out, " in more positions than it was appended.\n");
    else if (shown_by == get)
        text_append(story->out, " twice, but it was appended once.\n");
    else
        text_append(story->out,
                    " in a different position than line %zu, but it was appended once.\n",
                    told(story, shown_by)->end_line);
    return true;
}

/* Is what `change` appended in the string that is there after `operation`? */
static bool has(const struct story *story, size_t operation, size_t change)
{
    uint32_t at = told(story, operation)->function == KV_GET ? role_of(story, operation)->after
                                                             : (uint32_t)operation;
    while (at < KV_START && at != change)
        at = told(story, at)->function == KV_APPEND ? role_of(story, at)->after : KV_START;
    return at == change;
}

static void find_puts(struct story *story)
{
    for (size_t i = 0; i < story->history->count; i++) {
        const struct kv_operation *one = told(story, i);
        bool put = one->function == KV_PUT && one->outcome != HISTORY_FAIL &&
                   strcmp(one->key, story->result->key) == 0;
        story->puts |= put;
        story->emptied |= put && one->value.length == 0;
    }
}

static bool same_value(const struct story *story, size_t one, size_t two)
{
    const char *bytes = text_get(&story->history->bytes);
    const struct kv_string *a = &told(story, one)->value, *b = &told(story, two)->value;
    return a->length == b->length && memcmp(bytes + a->at, bytes + b->at, a->length) == 0;
}

/* Was it put more than once, so that it may have been there again? */
static bool comes_again(const struct story *story, uint32_t change)
{
    return told(story, change)->function == KV_PUT && role_of(story, change)->alike;
}

/* Was the string gone for ever that `later` saw, when `change` had come? Without puts it was, if it
 * hasn't what was appended; with them, if it belongs to what was changed, or was there before. What
 * was there at first goes with every change. */
static bool took_away(const struct story *story, size_t change, size_t later)
{
    const struct kv_operation *one = told(story, change);
    uint32_t last = role_of(story, later)->after;
    if (one->function == KV_GET || one->value.length == 0 || last == KV_NOBODY)
        return false;
    if (last == KV_START && !story->emptied)
        return true;
    if (role_of(story, change)->alike || has(story, later, change))
        return false;
    if (!story->puts || last == KV_START)
        return !story->puts;
    if (!comes_again(story, last) && has(story, change, last))
        return true;
    while (last < KV_START &&
           (role_of(story, last)->alike || told(story, last)->end >= one->invoke))
        last = told(story, last)->function == KV_APPEND ? role_of(story, last)->after : KV_START;
    return last < KV_START;
}

/* So that nobody thinks that a put took away what is missing. */
static void tell_root(const struct story *story, size_t operation)
{
    uint32_t root = role_of(story, operation)->after;
    while (root < KV_START && told(story, root)->function == KV_APPEND)
        root = role_of(story, root)->after;
    if (root < KV_START)
        text_append(story->out, "; it began with the put of line %zu",
                    told(story, root)->invoke_line);
}

/* Does what they did contradict that `early` had returned when `later` was called? */
static bool tell_pair(const struct story *story, size_t early, size_t later)
{
    const struct kv_operation *one = told(story, early), *two = told(story, later);
    if (one->end >= two->invoke)
        return false;
    if (took_away(story, early, later)) {
        if (two->function == KV_GET)
            text_append(story->out, "line %zu read", two->end_line);
        else
            append_string(story, later);
        text_append(story->out, "%s the string without ",
                    two->function == KV_GET ? "" : " was appended to");
        append_string(story, early);
        text_append(story->out, ", whose %s had returned in line %zu", function_of(one),
                    one->end_line);
        tell_root(story, later);
        text_append(story->out, ".\n");
    } else if (!story->puts && one->function == KV_GET && two->function == KV_GET &&
               two->value.length < one->value.length) {
        text_append(story->out,
                    "line %zu read a shorter string than line %zu, so it is a stale read.\n",
                    two->end_line, one->end_line);
    } else {
        return false;
    }
    return true;
}

/* Does it do the same to the key as `change`, or may have? */
static bool does_same(const struct story *story, size_t operation, size_t change)
{
    const struct kv_operation *one = told(story, operation);
    return one->function == told(story, change)->function && one->outcome != HISTORY_FAIL &&
           same_value(story, operation, change) && strcmp(one->key, story->result->key) == 0;
}

/* Did it return when what it shows had not been called as often? */
static bool tell_early(const struct story *story, size_t operation)
{
    const struct kv_operation *one = told(story, operation);
    uint32_t last = role_of(story, operation)->after, change = last;
    size_t called = 0, shown = 0;
    while (change < KV_START && told(story, change)->invoke <= one->end)
        change = role_of(story, change)->after;
    if (change >= KV_START)
        return false;
    for (size_t i = 0; i < story->history->count && told(story, i)->invoke <= one->end; i++)
        called += does_same(story, i, change);
    for (uint32_t at = last; at < KV_START; at = role_of(story, at)->after)
        shown += does_same(story, at, change);
    if (called >= shown || comes_again(story, change))
        return false;
    append_string(story, change);
    if (role_of(story, change)->alike)
        text_append(
            story->out,
            " had been appended %zu times by line %zu, but only %zu such appends had begun.\n",
            shown, one->end_line, called);
    else
        text_append(story->out, " was visible in line %zu, before line %zu invoked its %s.\n",
                    one->end_line, told(story, change)->invoke_line,
                    function_of(told(story, change)));
    return true;
}

/* Did more appends of the same return before the get than it shows? */
static bool tell_fewer(const struct story *story, size_t append, size_t get)
{
    const struct check_linearizable *result = story->result;
    size_t returned = 0, shown = 0;
    if (story->puts || !role_of(story, append)->alike || told(story, get)->function != KV_GET)
        return false;
    for (size_t i = 0; i < result->core_count; i++)
        returned += told(story, result->core[i])->function == KV_APPEND &&
                    told(story, result->core[i])->end < told(story, get)->invoke &&
                    same_value(story, result->core[i], append);
    for (uint32_t at = role_of(story, get)->after; at < KV_START; at = role_of(story, at)->after)
        shown += same_value(story, at, append);
    if (shown >= returned)
        return false;
    text_append(story->out, "line %zu read ", told(story, get)->end_line);
    append_string(story, append);
    text_append(story->out, " %zu times, but %zu appends of it had returned.\n", shown, returned);
    return true;
}

/* Were both appended to the same string, which was there once? */
static bool tell_fork(const struct story *story, size_t one, size_t other)
{
    uint32_t before = role_of(story, one)->after;
    if (told(story, one)->function != KV_APPEND || told(story, other)->function != KV_APPEND ||
        role_of(story, one)->alike || role_of(story, other)->alike || before == KV_NOBODY ||
        role_of(story, other)->after != before ||
        (before == KV_START ? story->emptied : comes_again(story, before)))
        return false;
    append_string(story, one);
    text_append(story->out, " and ");
    append_string(story, other);
    text_append(story->out, before == KV_START ? " were both appended to the empty string"
                                               : " were both appended directly after ");
    if (before != KV_START)
        append_string(story, before);
    text_append(story->out, ", so neither append saw the other.\n");
    return true;
}

static bool tell_pairs(const struct story *story)
{
    const struct check_linearizable *result = story->result;
    for (size_t i = 0; i < result->core_count; i++)
        if (tell_early(story, result->core[i]) ||
            (told(story, result->core[i])->function == KV_APPEND &&
             role_of(story, result->core[i])->shown_by != KV_NOBODY &&
             tell_early(story, role_of(story, result->core[i])->shown_by)))
            return true;
    for (size_t i = 0; i < result->core_count; i++)
        for (size_t j = 0; j < result->core_count; j++)
            if (i != j && (tell_pair(story, result->core[i], result->core[j]) ||
                           tell_fewer(story, result->core[i], result->core[j])))
                return true;
    for (size_t i = 0; i < result->core_count; i++)
        for (size_t j = 0; j < i; j++)
            if (tell_fork(story, result->core[j], result->core[i]))
                return true;
    return false;
}

static bool tell_short(const struct story *story)
{
    struct kv_shortfall found;
    if (!kv_length_find(story->history, story->result->key, &found))
        return false;
    size_t before = found.since ? found.since->value.length : 0;
    text_append(story->out,
                "line %zu read a string of length %zu, but the length had to be at least %zu: ",
                found.get->end_line, found.get->value.length, before + found.bytes);
    if (found.since)
        text_append(story->out, "%zu at the %s of line %zu%s", before, function_of(found.since),
                    found.since->end_line, found.appends ? ", then " : "");
    if (found.appends)
        text_append(story->out, "%zu from %zu append%s that had returned", found.bytes,
                    found.appends, found.appends == 1 ? "" : "s");
    text_append(story->out, ".\n");
    return true;
}

/* What the gets say of the core, where that is known. Pairs are looked for among few only. */
static bool tell_roles(const struct story *story)
{
    const struct check_linearizable *result = story->result;
    if (!story->registers->roles)
        return false;
    for (size_t i = 0; i < result->core_count; i++)
        if (tell_strange(story, result->core[i]))
            return true;
    return result->core_count <= TOLD_MAX && tell_pairs(story);
}

void kv_explain(const struct kv_history *history, const struct kv_registers *registers,
                const struct check_linearizable *result, struct text *out)
{
    struct story story = {history, registers, result, false, false, out};
    if (result->core_count > TOLD_MAX)
        text_append(out, "  %zu operations have no valid order\n", result->core_count);
    else
        for (size_t i = 0; i < result->core_count; i++)
            tell_operation(&story, result->core[i]);
    text_append(out, "  why: ");
    find_puts(&story);
    if (!tell_roles(&story) && !tell_short(&story))
        text_append(out, "in every order of these operations, one of them sees a string that the "
                         "key does not hold.\n");
}
