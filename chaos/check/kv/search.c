/* Implements the search of Wing and Gong with Lowe's memoization for strings; register.c has the
 * same for numbers. An operation may come next if it was called before any remaining operation
 * returned. A get that matches the current string is taken first and without alternatives, because
 * it changes nothing.
 *
 * The state is not the string but its polynomial hash, to two bases modulo 2^61 - 1. The hash after
 * an append follows from the hashes of the string and of the piece. Two different strings of a
 * million bytes collide with a probability of about 2^-90, so the bytes are not compared.
 *
 * Strings that are not a prefix of any string that a get returned are equivalent, whatever is
 * appended to them. They share one state, LOST. */
#include "chaos/check/kv/search.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/sorted.h"

#define PRIME ((UINT64_C(1) << 61) - 1)
enum { BASES = 2 };

struct hash {
    uint64_t of[BASES];
};
static const struct hash LOST = {{PRIME, PRIME}}; /* No string has this hash. */

struct set {
    struct hash *slots; /* An all-zero slot is empty. */
    size_t count, capacity;
};

struct candidate {
    enum kv_function function;
    struct hash string, power; /* `power` is each base raised to the string's length. */
    uint64_t invoke, end;
    uint32_t same; /* the first candidate with the same effect */
    bool unknown, taken;
};

struct frame {
    uint32_t candidate, first;
    struct hash before;
};

struct search {
    struct candidate *candidates;
    uint32_t count, left; /* `left` counts the required candidates that are not taken. */
    uint32_t first;       /* All earlier candidates are taken. */
    struct frame *frames;
    uint32_t depth;
    struct hash now, taken;
    struct set tried;
    struct set shown; /* all prefixes of the strings that gets returned */
    uint64_t bytes;
    const struct check_linearizable_limits *limits;
    struct register_result *result;
};

/* ---- hashes ------------------------------------------------------------------------------------
 */

static uint64_t multiply(uint64_t a, uint64_t b)
{
    unsigned __int128 product = (unsigned __int128)a * b;
    uint64_t sum = (uint64_t)(product & PRIME) + (uint64_t)(product >> 61);
    return sum >= PRIME ? sum - PRIME : sum;
}

static uint64_t add(uint64_t a, uint64_t b)
{
    return a + b >= PRIME ? a + b - PRIME : a + b;
}

static bool equal(const struct hash *a, const struct hash *b)
{
    return a->of[0] == b->of[0] && a->of[1] == b->of[1];
}

/* ---- sets --------------------------------------------------------------------------------------
 */

static struct hash *find_slot(const struct set *set, const struct hash *key)
{
    size_t slot = (size_t)random_mix(key->of[0]) & (set->capacity - 1);
    while ((set->slots[slot].of[0] | set->slots[slot].of[1]) && !equal(&set->slots[slot], key))
        slot = (slot + 1) & (set->capacity - 1);
    return &set->slots[slot];
}

static bool grow(struct search *search, struct set *set)
{
    struct set more = {.count = set->count, .capacity = set->capacity ? 2 * set->capacity : 1024};
    uint64_t bytes = more.capacity * sizeof(set->slots[0]);
    if (search->bytes + bytes > search->limits->memory_bytes) {
        search->result->out_of_memory = true;
        return false;
    }
    more.slots = memory_allocate_zeroed(more.capacity, sizeof(more.slots[0]));
    for (size_t i = 0; i < set->capacity; i++)
        if (set->slots[i].of[0] | set->slots[i].of[1])
            *find_slot(&more, &set->slots[i]) = set->slots[i];
    search->bytes += bytes - set->capacity * sizeof(set->slots[0]);
    free(set->slots);
    *set = more;
    return true;
}

/* Returns false if the key is already present or memory ran out. */
static bool insert(struct search *search, struct set *set, struct hash key)
{
    key.of[1] |= !(key.of[0] | key.of[1]);
    if ((set->count + 1) * 4 > set->capacity * 3 && !grow(search, set))
        return false;
    struct hash *slot = find_slot(set, &key);
    bool fresh = !equal(slot, &key);
    *slot = key;
    set->count += fresh;
    return fresh;
}

/* ---- strings -----------------------------------------------------------------------------------
 */

static void hash_string(struct search *search, const char *bytes, size_t length,
                        struct candidate *candidate)
{
    uint64_t bases[BASES];
    for (uint32_t i = 0; i < BASES; i++) {
        bases[i] = random_draw(UINT64_C(0x5eed), i, 3) % PRIME;
        candidate->power.of[i] = 1;
    }
    for (size_t at = 0; at < length && !search->result->out_of_memory; at++) {
        for (uint32_t i = 0; i < BASES; i++) {
            candidate->string.of[i] =
                add(multiply(candidate->string.of[i], bases[i]), (unsigned char)bytes[at] + 1);
            candidate->power.of[i] = multiply(candidate->power.of[i], bases[i]);
        }
        if (candidate->function == KV_GET)
            insert(search, &search->shown, candidate->string);
    }
}

/* Returns the state after the candidate is applied. */
static struct hash follow(const struct search *search, const struct hash *before,
                          const struct candidate *candidate)
{
    struct hash after = *before;
    if (candidate->function == KV_GET || (candidate->function == KV_APPEND && equal(before, &LOST)))
        return after;
    if (candidate->function == KV_PUT)
        after = candidate->string;
    for (int i = 0; i < BASES && candidate->function == KV_APPEND; i++)
        after.of[i] = add(multiply(before->of[i], candidate->power.of[i]), candidate->string.of[i]);
    bool empty = !(after.of[0] | after.of[1]);
    return empty || equal(find_slot(&search->shown, &after), &after) ? after : LOST;
}

/* ---- what was tried ----------------------------------------------------------------------------
 */

static struct hash word_of(uint32_t candidate)
{
    return (struct hash){
        {random_draw(UINT64_C(0x5eed), candidate, 1), random_draw(UINT64_C(0x5eed), candidate, 2)}};
}

/* Records a configuration of taken operations and string. Returns true if it is new. */
static bool is_new(struct search *search, const struct hash *taken, const struct hash *string)
{
    struct hash key = {{taken->of[0] ^ random_mix(string->of[0] + 1),
                        taken->of[1] ^ random_mix(string->of[1] + 1)}};
    return insert(search, &search->tried, key);
}

/* ---- steps -------------------------------------------------------------------------------------
 */

/* Returns the earliest return time of the remaining candidates. */
static uint64_t find_end(struct search *search)
{
    uint64_t end = HISTORY_NEVER;
    while (search->first < search->count && search->candidates[search->first].taken)
        search->first++;
    for (uint32_t i = search->first; i < search->count && search->candidates[i].invoke <= end;
         i++) {
        const struct candidate *candidate = &search->candidates[i];
        end = !candidate->taken && candidate->end < end ? candidate->end : end;
        search->result->steps++;
    }
    return end;
}

static bool take(struct search *search, uint32_t candidate)
{
    struct candidate *one = &search->candidates[candidate];
    struct hash word = word_of(candidate), after = follow(search, &search->now, one);
    struct hash taken = {{search->taken.of[0] ^ word.of[0], search->taken.of[1] ^ word.of[1]}};
    if (!is_new(search, &taken, &after))
        return false;
    search->frames[search->depth++] = (struct frame){candidate, search->first, search->now};
    search->now = after;
    search->taken = taken;
    one->taken = true;
    search->left -= !one->unknown;
    if (search->depth > search->result->reached)
        search->result->reached = search->depth;
    return true;
}

/* Undoes the last change and the gets after it. Returns the next candidate to try, or UINT32_MAX if
 * the search is exhausted. */
static uint32_t backtrack(struct search *search)
{
    while (search->depth > 0) {
        const struct frame *frame = &search->frames[--search->depth];
        struct candidate *one = &search->candidates[frame->candidate];
        struct hash word = word_of(frame->candidate);
        search->taken.of[0] ^= word.of[0];
        search->taken.of[1] ^= word.of[1];
        search->now = frame->before;
        search->first = frame->first;
        search->left += !one->unknown;
        one->taken = false;
        if (one->function != KV_GET)
            return frame->candidate + 1;
    }
    return UINT32_MAX;
}

/* Returns true if an available candidate with the same effect returns earlier, since that one can
 * always go first. `end` is the result of find_end. */
static bool is_behind(const struct search *search, uint32_t candidate, uint64_t end)
{
    const struct candidate *one = &search->candidates[candidate];
    for (uint32_t i = one->same > search->first ? one->same : search->first;
         i < search->count && search->candidates[i].invoke <= end; i++) {
        const struct candidate *other = &search->candidates[i];
        if (other->same == one->same && !other->taken &&
            (other->end < one->end || (other->end == one->end && i < candidate)))
            return true;
    }
    return false;
}

/* Takes a matching get, or the first possible change from `from` on. Returns false if there is
 * none. */
static bool take_next(struct search *search, uint32_t from)
{
    uint64_t end = find_end(search);
    for (uint32_t i = search->first; i < search->count && search->candidates[i].invoke <= end; i++)
        if (!search->candidates[i].taken && search->candidates[i].function == KV_GET &&
            equal(&search->candidates[i].string, &search->now))
            return take(search, i);
    for (uint32_t i = from > search->first ? from : search->first;
         i < search->count && search->candidates[i].invoke <= end; i++)
        if (!search->candidates[i].taken && search->candidates[i].function != KV_GET &&
            !is_behind(search, i, end) && take(search, i))
            return true;
    return false;
}

static bool is_over(struct search *search)
{
    const struct check_linearizable_limits *limits = search->limits;
    search->result->out_of_time = limits->stop && atomic_load(limits->stop);
    return search->result->out_of_time || search->result->out_of_memory ||
           search->result->steps > limits->steps;
}

static enum check_verdict run(struct search *search)
{
    uint32_t from = 0;
    while (search->left > 0) {
        bool advanced = take_next(search, from);
        if (is_over(search))
            return CHECK_UNKNOWN;
        from = advanced ? 0 : backtrack(search);
        if (from == UINT32_MAX)
            return CHECK_FAIL;
    }
    return CHECK_PASS;
}

static int compare_effects(const void *left, const void *right, void *context)
{
    const struct candidate *candidates = context;
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    const struct candidate *one = &candidates[a], *two = &candidates[b];
    if (one->function != two->function)
        return one->function < two->function ? -1 : 1;
    for (int i = 0; i < BASES; i++)
        if (one->string.of[i] != two->string.of[i])
            return COMPARE(one->string.of[i], two->string.of[i]);
    return COMPARE(a, b);
}

static void find_same(struct search *search)
{
    struct candidate *candidates = search->candidates;
    uint32_t *order = memory_allocate((search->count + 1) * sizeof(*order));
    for (uint32_t i = 0; i < search->count; i++)
        order[i] = i;
    qsort_r(order, search->count, sizeof(*order), compare_effects, candidates);
    for (uint32_t i = 0; i < search->count; i++) {
        struct candidate *one = &candidates[order[i]];
        const struct candidate *before = &candidates[order[i - (i > 0)]];
        bool same = before->function == one->function && equal(&before->string, &one->string);
        one->same = i > 0 && same ? before->same : order[i];
    }
    free(order);
}

static void prepare(struct search *search, const struct kv_history *history,
                    const uint32_t *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct kv_operation *operation = &history->operations[members[i]];
        bool unknown = operation->outcome == HISTORY_UNKNOWN;
        if (is_over(search))
            return;
        if (operation->outcome == HISTORY_FAIL || (unknown && operation->function == KV_GET))
            continue;
        struct candidate *candidate = &search->candidates[search->count++];
        *candidate = (struct candidate){.function = operation->function,
                                        .invoke = operation->invoke,
                                        .end = operation->end,
                                        .unknown = unknown};
        hash_string(search, text_get(&history->bytes) + operation->value.at,
                    operation->value.length, candidate);
        search->left += !unknown;
    }
}

void kv_search(const struct kv_history *history, const uint32_t *members, size_t count,
               const struct check_linearizable_limits *limits, struct register_result *result)
{
    struct search search = {.limits = limits, .result = result};
    *result = (struct register_result){.verdict = CHECK_UNKNOWN};
    search.bytes = count * (sizeof(search.candidates[0]) + sizeof(search.frames[0]));
    search.candidates = memory_allocate_zeroed(count + 1, sizeof(search.candidates[0]));
    search.frames = memory_allocate_zeroed(count + 1, sizeof(search.frames[0]));
    insert(&search, &search.shown, LOST);
    prepare(&search, history, members, count);
    find_same(&search);
    if (!is_over(&search))
        result->verdict = run(&search);
    free(search.candidates);
    free(search.frames);
    free(search.tried.slots);
    free(search.shown.slots);
}
