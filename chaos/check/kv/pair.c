/* Finds a short counterexample, however long the strings are. The strings that start with the same
 * put, or with the empty string, form a block. Each of them occurs once, and they only grow until
 * another put ends the block. A failure in a block therefore has one of two forms:
 *
 * - An operation saw less of the block than another one that had returned before it was called.
 * - A change that is in no string of the block lies between two operations that saw the block.
 *
 * This holds only if no text was put or appended twice. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/key.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

struct state {             /* a place and the operations that show it */
    uint32_t block, depth; /* the first place of its block, and the distance from there */
    uint32_t early, late;  /* the member that returned first, and the observer called last */
};
struct pairs {
    const struct kv_key *key;
    struct state *states; /* indexed by place, and later sorted by block, deepest first */
    uint32_t *lost; /* for each member, the first to return of the unseen changes from it on */
};

static uint64_t end_of(const struct pairs *pairs, uint32_t member)
{
    return member == KV_NONE ? HISTORY_NEVER : kv_member(pairs->key, member)->end;
}

static uint64_t call_of(const struct pairs *pairs, uint32_t member)
{
    return member == KV_NONE ? 0 : kv_member(pairs->key, member)->invoke;
}

static void look_at(struct pairs *pairs, uint32_t member)
{
    const struct kv_key *key = pairs->key;
    const struct kv_operation *one = kv_member(key, member);
    uint32_t place = key->place_of[member], saw = place;
    if (place == KV_NONE)
        return;
    if (end_of(pairs, member) < end_of(pairs, pairs->states[place].early))
        pairs->states[place].early = member;
    if (one->function == KV_PUT || one->outcome != HISTORY_OK)
        return;
    if (one->function == KV_APPEND)
        saw = key->places[place].before;
    if (one->invoke >= call_of(pairs, pairs->states[saw].late))
        pairs->states[saw].late = member;
}

static int compare_states(const void *left, const void *right)
{
    const struct state *a = left, *b = right;
    return COMPARE(a->block, b->block) ?: COMPARE(b->depth, a->depth);
}

static void find_states(struct pairs *pairs)
{
    const struct kv_key *key = pairs->key;
    for (uint32_t i = 0; i < key->place_count; i++) {
        const struct kv_place *place = &key->places[i];
        bool first = i == 0 || place->put;
        pairs->states[i] =
            (struct state){.block = first ? i : pairs->states[place->before].block,
                           .depth = first ? 0 : pairs->states[place->before].depth + 1,
                           .early = KV_NONE,
                           .late = KV_NONE};
    }
    pairs->lost[key->count] = KV_NONE;
    for (uint32_t i = key->count; i-- > 0;) {
        const struct kv_operation *one = kv_member(key, i);
        bool lost = one->function != KV_GET && one->outcome == HISTORY_OK &&
                    one->value.length > 0 && key->place_of[i] == KV_NONE;
        look_at(pairs, i);
        pairs->lost[i] = pairs->lost[i + 1];
        if (lost && one->end < end_of(pairs, pairs->lost[i]))
            pairs->lost[i] = i;
    }
    qsort(pairs->states, key->place_count, sizeof(pairs->states[0]), compare_states);
}

/* Returns the unseen change called after `time` that returned first, or KV_NONE. */
static uint32_t lost_after(const struct pairs *pairs, uint64_t time)
{
    uint32_t low =
        SORTED_SEARCH(at, 0, pairs->key->count, kv_member(pairs->key, at)->invoke <= time);
    return pairs->lost[low];
}

/* Looks for a counterexample in the block whose states range from `begin` to `end`. */
static bool find_in(const struct pairs *pairs, uint32_t begin, uint32_t end, bool *shows)
{
    const struct state *states = pairs->states;
    uint32_t early = KV_NONE, late = KV_NONE, deeper = KV_NONE;
    for (uint32_t i = begin; i < end; i++) {
        if (i > begin && states[i].depth < states[i - 1].depth)
            deeper = early;
        if (end_of(pairs, deeper) < call_of(pairs, states[i].late)) {
            shows[deeper] = shows[states[i].late] = true;
            return true;
        }
        if (end_of(pairs, states[i].early) < end_of(pairs, early))
            early = states[i].early;
        if (call_of(pairs, states[i].late) > call_of(pairs, late))
            late = states[i].late;
    }
    bool start = states[begin].block == 0; /* The initial block precedes all operations. */
    uint32_t lost = start ? pairs->lost[0] : lost_after(pairs, end_of(pairs, early));
    if (end_of(pairs, lost) >= call_of(pairs, late))
        return false;
    shows[lost] = shows[late] = true;
    if (!start)
        shows[early] = true;
    return true;
}

bool kv_pair_find(const struct kv_key *key, bool *shows)
{
    struct pairs pairs = {.key = key};
    bool found = false;
    if (key->impossible || key->again || !kv_key_is_exact(key))
        return false;
    for (uint32_t i = 0; i < key->text_count; i++)
        if (kv_text_is_alike(&key->texts[i]))
            return false;
    pairs.states = memory_allocate(key->place_count * sizeof(pairs.states[0]));
    pairs.lost = memory_allocate(((size_t)key->count + 1) * sizeof(pairs.lost[0]));
    find_states(&pairs);
    for (uint32_t begin = 0, end; begin < key->place_count && !found; begin = end) {
        for (end = begin + 1;
             end < key->place_count && pairs.states[end].block == pairs.states[begin].block;)
            end++;
        found = find_in(&pairs, begin, end, shows);
    }
    free(pairs.states);
    free(pairs.lost);
    return found;
}
