/* Converts one key of a store of strings to a register, which zones_decide.c then checks.
 *
 * If no piece that was put or appended is a prefix of another, a string can be split into pieces in
 * only one way. A string that was read then shows which appends had happened, and in which order.
 * Each "place" in it is a prefix with one piece more than the place before, and was created by an
 * append of that piece. Strings only grow until the next put, so each place occurs once. An append
 * that created a place is therefore a cas from the previous string to that string plus the piece.
 * An append whose piece no get saw is a write of a value that nobody read, so a put must separate
 * it from the next operation that was observed.
 *
 * If a piece was seen in more places than it was appended, the extra places have no writer. Two
 * puts of the same text are one value with two writers. An empty append changes nothing and is left
 * out. makers.c decides which of several appends created a place. */
#include "chaos/check/kv/key.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

/* ---- places ------------------------------------------------------------------------------------
 */

static uint32_t *find_slot(const struct kv_key *key, uint32_t before, uint32_t text)
{
    uint64_t hash = random_mix((uint64_t)before << 32 | text);
    uint32_t *slot = &key->slots[hash & (key->slot_count - 1)];
    while (*slot != KV_NONE &&
           (key->places[*slot].before != before || key->places[*slot].text != text))
        slot = &key->slots[++hash & (key->slot_count - 1)];
    return slot;
}

static uint32_t add_place(struct kv_key *key, struct kv_place place)
{
    place.after = place.maker = KV_NONE;
    place.by = HISTORY_NEVER;
    key->places[key->place_count] = place;
    return key->place_count++;
}

/* Finds or adds the place for `text` after `before`. It is marked as impossible if no operation can
 * have created it. */
static uint32_t find_place(struct kv_key *key, uint32_t before, uint32_t text, uint32_t get)
{
    struct kv_place place = {.before = before, .text = text, .get = get, .impossible = true};
    if (text == KV_NONE)
        return add_place(key, place);
    uint32_t *slot = find_slot(key, before, text);
    if (*slot != KV_NONE)
        return *slot;
    place.put = before == 0 && key->texts[text].puts > 0;
    place.impossible = !place.put && key->texts[text].places == key->texts[text].appends;
    if (place.impossible)
        return add_place(key, place);
    key->texts[text].places += !place.put;
    return *slot = add_place(key, place);
}

/* Returns the place after `before` in a string that continues with `rest`. The previous successor
 * usually matches, so it is tried first. */
static uint32_t next_place(struct kv_key *key, uint32_t before, const char *rest, size_t length,
                           uint32_t get)
{
    uint32_t after = key->places[before].after;
    if (after != KV_NONE) {
        const struct kv_text *text = &key->texts[key->places[after].text];
        if (text->length <= length && memcmp(text->bytes, rest, text->length) == 0)
            return after;
    }
    after = find_place(key, before, kv_texts_at(key, rest, length), get);
    if (!key->places[after].impossible)
        key->places[before].after = after;
    return after;
}

/* Splits a get's string into places. It usually extends the string of the previous get. */
static void split_string(struct kv_key *key, uint32_t get)
{
    const struct kv_operation *operation = kv_member(key, get), *last = kv_member(key, key->last);
    const char *all = text_get(&key->history->bytes), *bytes = all + operation->value.at;
    size_t length = operation->value.length, at = last->value.length;
    uint32_t here = key->place_of[key->last];
    if (here == KV_NONE || at > length || memcmp(all + last->value.at, bytes, at) != 0) {
        here = 0;
        at = 0;
    }
    while (at < length && !key->impossible) {
        here = next_place(key, here, bytes + at, length - at, get);
        key->impossible = key->places[here].impossible;
        at += key->impossible ? 0 : key->texts[key->places[here].text].length;
    }
    struct kv_place *place = &key->places[here];
    key->place_of[get] = here;
    key->last = get;
    place->called = operation->invoke > place->called ? operation->invoke : place->called;
    place->by = operation->end < place->by ? operation->end : place->by;
}

/* ---- the register ------------------------------------------------------------------------------
 */

static int64_t value_of(uint32_t place)
{
    return place == 0 ? HISTORY_NIL : place;
}

static void add_operation(struct kv_key *key, uint32_t member)
{
    const struct kv_operation *operation = kv_member(key, member);
    uint32_t place = key->place_of[member];
    bool unknown = operation->outcome == HISTORY_UNKNOWN, get = operation->function == KV_GET;
    if (operation->outcome == HISTORY_FAIL || (get && place == KV_NONE) ||
        (operation->function == KV_APPEND && operation->value.length == 0))
        return;
    struct register_operation *here = &key->operations[key->operation_count++];
    *here = (struct register_operation){.kind = get ? REGISTER_READ : REGISTER_WRITE,
                                        .optional = unknown,
                                        .value = -(int64_t)member - 1,
                                        .invoke_ns = operation->invoke,
                                        .return_ns = operation->end,
                                        .index = member};
    if (place != KV_NONE)
        here->value = value_of(place);
    if (place == KV_NONE || operation->function != KV_APPEND)
        return;
    here->kind = REGISTER_CAS;
    here->expected = value_of(key->places[place].before);
}

/* ---- all together ------------------------------------------------------------------------------
 */

static bool is_change(const struct kv_operation *operation)
{
    return operation->function != KV_GET && operation->outcome != HISTORY_FAIL &&
           operation->value.length > 0;
}

/* Each place is created by a change, except the first one and an impossible one. */
enum { ALIKE_BY_CHANGE = 72, ALIKE_BY_MEMBER = 16 }; /* bytes for choose.c and loosen.c */
static bool allocate(struct kv_key *key, size_t changes, uint64_t memory_bytes)
{
    key->slot_count = 4;
    while (key->slot_count < 2 * changes + 2)
        key->slot_count *= 2;
    size_t by_change =
        sizeof(key->pieces[0]) + sizeof(key->texts[0]) + sizeof(key->places[0]) + ALIKE_BY_CHANGE;
    size_t by_member = sizeof(key->place_of[0]) + sizeof(key->operations[0]) + ALIKE_BY_MEMBER;
    key->bytes = (changes + 2) * by_change + key->slot_count * sizeof(key->slots[0]) +
                 key->count * by_member;
    if (key->bytes > memory_bytes)
        return false;
    key->pieces = memory_allocate(changes * sizeof(key->pieces[0]));
    key->texts = memory_allocate(changes * sizeof(key->texts[0]));
    key->places = memory_allocate((changes + 2) * sizeof(key->places[0]));
    key->slots = memory_allocate(key->slot_count * sizeof(key->slots[0]));
    key->place_of = memory_allocate(key->count * sizeof(key->place_of[0]));
    key->operations = memory_allocate(key->count * sizeof(key->operations[0]));
    memset(key->slots, 0xff, key->slot_count * sizeof(key->slots[0]));
    memset(key->place_of, 0xff, key->count * sizeof(key->place_of[0]));
    return true;
}

bool kv_key_create(struct kv_key *key, const struct kv_history *history, const uint32_t *members,
                   uint32_t count, uint64_t memory_bytes)
{
    size_t changes = 0;
    assert(count > 0 && count < KV_NONE / 4);
    *key = (struct kv_key){.history = history, .members = members, .count = count};
    for (uint32_t i = 0; i < count; i++)
        changes += is_change(kv_member(key, i));
    if (!allocate(key, changes, memory_bytes))
        return false;
    key->prefix_free = kv_texts_find(key);
    if (!key->prefix_free)
        return true;
    add_place(key, (struct kv_place){.before = KV_NONE, .text = KV_NONE, .get = KV_NONE});
    for (uint32_t i = 0; i < count && !key->impossible; i++)
        if (kv_member(key, i)->function == KV_GET && kv_member(key, i)->outcome == HISTORY_OK)
            split_string(key, i);
    key->place_count -= key->impossible; /* Drop the impossible place, which is the last. */
    kv_makers_find(key);
    if (key->impossible)
        add_operation(key, key->last);
    for (uint32_t i = 0; i < count && !key->impossible; i++)
        add_operation(key, i);
    return true;
}

void kv_key_free(struct kv_key *key)
{
    free(key->pieces);
    free(key->texts);
    free(key->places);
    free(key->slots);
    free(key->place_of);
    free(key->latest);
    free(key->operations);
    *key = (struct kv_key){0};
}
