/* Appends of the same text have the same effect, so only their times suggest which of them created
 * a position in a string (a "place"). This file picks one of the possible assignments. If that
 * assignment has a valid order, the key is linearizable. If it has none, nothing is decided.
 *
 * First the places are sorted. The places of one put and of the appends that follow it form a
 * block, and stay together. One block must precede another if one of its operations returned before
 * an operation of the other was called (see zones_decide.c). In that case the sum of its earliest
 * return and its latest call is the smaller one, so the blocks are sorted by these sums.
 *
 * Then a walk moves along the places as late as possible: when an operation returns, the walk
 * advances to its place. Each place on the way takes the append of its text that returns first,
 * among those that have been called. An append that returns without having been taken creates the
 * next place of its text. If the text was appended more often than it was seen, the append may
 * instead have happened between two blocks, where no get observed it. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/parts.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

/* Limits the lookahead for one choice, which is only a heuristic. */
enum { AHEAD_MAX = 32 };

struct block {
    uint64_t by, until; /* its earliest return, and its latest call */
    uint32_t end;       /* the index in `row` after its last place */
};
struct queue {       /* the equal appends of one text */
    uint32_t next;   /* the first piece that has not been called yet */
    uint32_t waits;  /* appends that were called, and are not taken */
    uint32_t places; /* the number of places that they must create */
    uint32_t taken;  /* the number of those places that the walk has passed */
    uint32_t spare;  /* the number of appends that create no place */
};
struct walk {
    struct kv_key *key;
    struct block *blocks; /* by their first place */
    struct queue *queues; /* by text */
    uint32_t *first;      /* for each place, the first place of its block */
    uint32_t *row;        /* the places in their order */
    uint32_t *rank;       /* for each place, its index in `row` */
    uint32_t *text_of;    /* for each member, its text if that is repeated, or KV_NONE */
    uint32_t *returns;    /* the members, sorted by return time */
    uint32_t *waiting;    /* for each text, its pending appends, latest return first */
    uint32_t *made;       /* for each text, its places in order */
    uint32_t passed;      /* the number of places in `row` that the walk has passed */
    uint32_t return_count;
    uint64_t now, gap; /* `gap` is the last time at which the walk was between two blocks. */
};

/* ---- the row -----------------------------------------------------------------------------------
 */

static void find_blocks(struct walk *walk)
{
    const struct kv_key *key = walk->key;
    for (uint32_t i = 0; i < key->place_count; i++) {
        const struct kv_place *place = &key->places[i];
        uint32_t first = i == 0 || place->put ? i : walk->first[place->before];
        struct block *block = &walk->blocks[first];
        uint64_t until = place->called > place->from ? place->called : place->from;
        if (first == i)
            *block = (struct block){.by = i == 0 ? 0 : place->by};
        block->until = i > 0 && until > block->until ? until : block->until;
        walk->first[i] = first;
        walk->row[i] = i;
    }
}

static uint64_t sum_of(const struct block *block)
{
    return block->by == HISTORY_NEVER ? HISTORY_NEVER : block->by + block->until;
}

static int compare_places(const void *left, const void *right, void *context)
{
    const struct walk *walk = context;
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    uint64_t one = sum_of(&walk->blocks[walk->first[a]]),
             two = sum_of(&walk->blocks[walk->first[b]]);
    return COMPARE(one, two) ?: COMPARE(walk->first[a], walk->first[b]) ?: COMPARE(a, b);
}

static void line_up(struct walk *walk)
{
    const struct kv_key *key = walk->key;
    find_blocks(walk);
    qsort_r(walk->row, key->place_count, sizeof(walk->row[0]), compare_places, walk);
    for (uint32_t i = 0; i < key->place_count; i++) {
        uint32_t place = walk->row[i], text = key->places[place].text;
        walk->rank[place] = i;
        walk->blocks[walk->first[place]].end = i + 1;
        if (key->places[place].chosen)
            walk->made[key->texts[text].first + walk->queues[text].places++] = place;
    }
}

/* ---- the walk ----------------------------------------------------------------------------------
 */

static uint32_t take(struct walk *walk, uint32_t text, uint32_t at)
{
    uint32_t *waiting = walk->waiting + walk->key->texts[text].first, taken = waiting[at];
    for (walk->queues[text].waits--; at < walk->queues[text].waits; at++)
        waiting[at] = waiting[at + 1];
    return taken;
}

/* Chooses the pending append that returns first. It prefers appends called since the last gap,
 * because the others may have happened in that gap. */
static uint32_t find_maker(const struct walk *walk, uint32_t text)
{
    const uint32_t *waiting = walk->waiting + walk->key->texts[text].first;
    uint32_t last = walk->queues[text].waits - 1;
    for (uint32_t i = 0; i <= last && i < AHEAD_MAX && walk->queues[text].spare > 0; i++)
        if (kv_member(walk->key, waiting[last - i])->invoke > walk->gap)
            return last - i;
    return last;
}

/* Returns true if the walk is between two blocks. */
static bool in_gap(const struct walk *walk)
{
    uint32_t last = walk->row[walk->passed - 1];
    return walk->blocks[walk->first[last]].end == walk->passed &&
           walk->key->places[last].called <= walk->now;
}

static void go_to(struct walk *walk, uint32_t end)
{
    struct kv_key *key = walk->key;
    for (; walk->passed < end; walk->passed++) {
        if (in_gap(walk))
            walk->gap = walk->now;
        uint32_t place = walk->row[walk->passed], text = key->places[place].text;
        if (!key->places[place].chosen)
            continue;
        walk->queues[text].taken++;
        if (walk->queues[text].waits > 0)
            kv_key_set_maker(key, place, take(walk, text, find_maker(walk, text)));
    }
}

static void on_call(struct walk *walk, uint32_t member)
{
    uint32_t text = walk->text_of[member];
    if (text == KV_NONE)
        return;
    uint32_t *waiting = walk->waiting + walk->key->texts[text].first;
    uint32_t at = walk->queues[text].waits++;
    uint64_t end = kv_member(walk->key, member)->end;
    for (; at > 0 && kv_member(walk->key, waiting[at - 1])->end < end; at--)
        waiting[at] = waiting[at - 1];
    waiting[at] = member;
}

static bool is_called(const struct walk *walk, uint32_t piece, uint64_t by)
{
    uint32_t member = walk->key->pieces[piece].member;
    return !kv_is_free(walk->key, member) || kv_member(walk->key, member)->invoke <= by;
}

/* Returns true if the text's next places can be created without the append that returns now. */
static bool is_dispensable(const struct walk *walk, uint32_t text)
{
    const struct kv_key *key = walk->key;
    const struct kv_text *same = &key->texts[text];
    struct queue *queue = &walk->queues[text];
    uint32_t end = same->first + same->puts + same->appends, others = queue->waits - 1;
    while (queue->next < end && is_called(walk, queue->next, walk->now))
        queue->next++;
    end = end < queue->next + AHEAD_MAX ? end : queue->next + AHEAD_MAX;
    for (uint32_t i = queue->taken, next = queue->next; i < queue->places; i++) {
        const struct kv_place *place = &key->places[walk->made[same->first + i]];
        if (i == queue->taken ? place->from > walk->now : i == queue->taken + AHEAD_MAX)
            break;
        for (; next < end && is_called(walk, next, place->by); next++)
            others += kv_is_free(key, key->pieces[next].member);
        if (others < i + 1 - queue->taken)
            return false;
    }
    return true;
}

/* A change that created no place must have happened unobserved, between two blocks. */
static void pass_gap(struct walk *walk, uint32_t member)
{
    if (!in_gap(walk) && walk->gap < kv_member(walk->key, member)->invoke)
        go_to(walk, walk->blocks[walk->first[walk->row[walk->passed - 1]]].end);
}

/* Decides whether an unassigned append creates the next place of its text or stays unobserved. */
static void choose(struct walk *walk, uint32_t member, uint32_t text)
{
    const struct kv_text *same = &walk->key->texts[text];
    struct queue *queue = &walk->queues[text];
    uint32_t end = walk->blocks[walk->first[walk->row[walk->passed - 1]]].end;
    bool gone = in_gap(walk) || walk->gap >= kv_member(walk->key, member)->invoke;
    if (queue->taken < queue->places) {
        uint32_t place = walk->made[same->first + queue->taken], next = walk->rank[place];
        if (queue->spare == 0 || (gone ? !is_dispensable(walk, text) : next < end)) {
            go_to(walk, next + 1);
            return;
        }
    }
    pass_gap(walk, member);
    if (walk->key->place_of[member] != KV_NONE)
        return;
    uint32_t at = queue->waits - 1;
    while (walk->waiting[same->first + at] != member)
        at--;
    take(walk, text, at);
    queue->spare -= queue->spare > 0;
}

/* Advances the walk until the returning operation has taken effect. */
static void on_return(struct walk *walk, uint32_t member)
{
    uint32_t place = walk->key->place_of[member], text = walk->text_of[member];
    if (place != KV_NONE)
        go_to(walk, walk->rank[place] + 1);
    else if (text != KV_NONE)
        choose(walk, member, text);
    else
        pass_gap(walk, member);
}

static void find_returns(struct walk *walk)
{
    struct kv_key *key = walk->key;
    memset(walk->text_of, 0xff, key->count * sizeof(walk->text_of[0]));
    for (uint32_t i = 0; i < key->text_count; i++) {
        const struct kv_text *text = &key->texts[i];
        uint32_t free = 0;
        for (uint32_t j = text->puts; j < text->puts + text->appends && text->alike; j++) {
            uint32_t member = key->pieces[text->first + j].member;
            if (kv_is_free(key, member))
                walk->text_of[member] = i;
            free += kv_is_free(key, member);
        }
        walk->queues[i].next = text->first + text->puts;
        walk->queues[i].spare = free - walk->queues[i].places;
    }
    for (uint32_t i = 0; i < key->count; i++) {
        const struct kv_operation *operation = kv_member(key, i);
        bool idle = operation->function == KV_APPEND && operation->value.length == 0;
        bool impossible = key->impossible && i == key->last; /* Its string has no place in `row`. */
        if (operation->outcome == HISTORY_OK && !idle && !impossible)
            walk->returns[walk->return_count++] = i;
    }
    qsort_r(walk->returns, walk->return_count, sizeof(walk->returns[0]), kv_compare_returns, key);
}

static void go_all_the_way(struct walk *walk)
{
    uint32_t called = 0;
    walk->passed = 1;
    for (uint32_t i = 0; i < walk->return_count; i++) {
        walk->now = kv_member(walk->key, walk->returns[i])->end;
        while (called < walk->key->count && kv_member(walk->key, called)->invoke <= walk->now)
            on_call(walk, called++);
        on_return(walk, walk->returns[i]);
    }
    while (called < walk->key->count)
        on_call(walk, called++);
    go_to(walk, walk->key->place_count);
}

/* Assigns the remaining appends to places that the walk reached too early. */
static void fill(struct walk *walk)
{
    struct kv_key *key = walk->key;
    for (uint32_t i = 0; i < key->text_count; i++)
        walk->queues[i].next = key->texts[i].first + key->texts[i].puts;
    for (uint32_t i = 1; i < key->place_count; i++) {
        if (key->places[i].maker != KV_NONE)
            continue;
        uint32_t *next = &walk->queues[key->places[i].text].next;
        while (key->place_of[key->pieces[*next].member] != KV_NONE)
            ++*next;
        kv_key_set_maker(key, i, key->pieces[*next].member);
    }
}

void kv_makers_choose(struct kv_key *key)
{
    struct walk walk = {.key = key};
    uint32_t places = key->place_count, pieces = key->piece_count;
    uint32_t *room = memory_allocate(
        (3 * (size_t)places + 2 * (size_t)key->count + 2 * (size_t)pieces) * sizeof(*room));
    walk.blocks = memory_allocate(places * sizeof(walk.blocks[0]));
    walk.queues = memory_allocate_zeroed(key->text_count, sizeof(walk.queues[0]));
    walk.first = room;
    walk.row = walk.first + places;
    walk.rank = walk.row + places;
    walk.text_of = walk.rank + places;
    walk.returns = walk.text_of + key->count;
    walk.waiting = walk.returns + key->count;
    walk.made = walk.waiting + pieces;
    line_up(&walk);
    find_returns(&walk);
    go_all_the_way(&walk);
    fill(&walk);
    free(room);
    free(walk.blocks);
    free(walk.queues);
}
