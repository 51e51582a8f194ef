/* Determines which operation created each place. That is certain if only one operation appended or
 * put its piece. Otherwise the time of the place narrows the choice: it was created after the
 * latest call of what precedes it, and before the earliest return of what shows it. If only one
 * append of the piece was in flight then, that append is the creator, which in turn narrows the
 * times of the neighbouring places. */
#include "chaos/check/kv/parts.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum { ROUNDS = 4, TRIMMED_MAX = 16 };

/* Returns true if some place was created by an append to the empty string. */
static bool has_start(const struct kv_key *key)
{
    for (uint32_t i = 1; i < key->place_count; i++)
        if (key->places[i].before == 0 && !key->places[i].put)
            return true;
    return false;
}

static void find_certain(struct kv_key *key)
{
    for (uint32_t i = 0; i < key->count; i++)
        if (kv_member(key, i)->function == KV_PUT && kv_member(key, i)->value.length == 0 &&
            kv_member(key, i)->outcome != HISTORY_FAIL) {
            key->place_of[i] = 0;
            key->again = true;
        }
    bool started = has_start(key) && !key->again;
    for (uint32_t i = 1; i < key->place_count; i++) {
        struct kv_place *place = &key->places[i];
        const struct kv_text *text = &key->texts[place->text];
        for (uint32_t j = text->puts; place->put && j-- > 0;)
            kv_key_set_maker(key, i, key->pieces[text->first + j].member);
        if (!place->put && text->appends == 1)
            kv_key_set_maker(key, i, key->pieces[text->first + text->puts].member);
        key->again |= place->put && text->puts > 1;
        key->guessed |= place->put && !started && text->appends > text->places;
        place->chosen = !place->put && text->appends > 1;
        key->alike |= place->chosen;
    }
}

/* Propagates time bounds: each place follows its prefixes and the gets that saw them. */
static void find_times(struct kv_key *key)
{
    for (uint32_t i = key->place_count; i-- > 1;) {
        struct kv_place *place = &key->places[i], *before = &key->places[place->before];
        if (place->maker != KV_NONE && kv_member(key, place->maker)->end < place->by)
            place->by = kv_member(key, place->maker)->end;
        if (!place->put && place->by < before->by)
            before->by = place->by;
    }
    for (uint32_t i = 1; i < key->place_count; i++) {
        struct kv_place *place = &key->places[i], *before = &key->places[place->before];
        if (!place->put)
            place->from = before->called > before->from ? before->called : before->from;
        if (place->maker != KV_NONE && kv_member(key, place->maker)->invoke > place->from)
            place->from = kv_member(key, place->maker)->invoke;
    }
}

static void find_latest(struct kv_key *key)
{
    key->latest = memory_allocate(key->piece_count * sizeof(key->latest[0]));
    for (uint32_t i = 0; i < key->text_count; i++) {
        const struct kv_text *text = &key->texts[i];
        uint64_t latest = 0;
        for (uint32_t j = text->puts; j < text->puts + text->appends; j++) {
            uint64_t end = kv_member(key, key->pieces[text->first + j].member)->end;
            latest = end > latest ? end : latest;
            key->latest[text->first + j] = latest;
        }
    }
}

static bool fits(const struct kv_key *key, const struct kv_place *place, uint32_t piece)
{
    uint32_t member = key->pieces[piece].member;
    return kv_is_free(key, member) && kv_member(key, member)->end >= place->from;
}

struct kv_range kv_makers_of(const struct kv_key *key, const struct kv_place *place)
{
    const struct kv_text *text = &key->texts[place->text];
    uint32_t low = text->first + text->puts, high = low + text->appends;
    struct kv_range range;
    range.first = SORTED_SEARCH(at, low, high, key->latest[at] < place->from);
    range.end = SORTED_SEARCH(at, range.first, high,
                              kv_member(key, key->pieces[at].member)->invoke <= place->by);
    for (int i = 0; i < TRIMMED_MAX && range.first < range.end; i++) {
        if (!fits(key, place, range.first))
            range.first++;
        else if (!fits(key, place, range.end - 1))
            range.end--;
        else
            break;
    }
    return range;
}

/* Assigns each place that has only one possible writer. Returns false if there was none. */
static bool narrow(struct kv_key *key)
{
    bool any = false;
    key->alike = false;
    for (uint32_t i = 1; i < key->place_count; i++) {
        struct kv_place *place = &key->places[i];
        if (!place->chosen)
            continue;
        struct kv_range range = kv_makers_of(key, place);
        place->chosen = range.end != range.first + 1 || !fits(key, place, range.first);
        key->alike |= place->chosen;
        any |= !place->chosen;
        if (!place->chosen)
            kv_key_set_maker(key, i, key->pieces[range.first].member);
    }
    return any;
}

void kv_makers_find(struct kv_key *key)
{
    find_certain(key);
    if (!key->alike)
        return;
    find_latest(key);
    find_times(key);
    for (int i = 0; i < ROUNDS && narrow(key); i++)
        find_times(key);
    for (uint32_t i = 1; i < key->place_count; i++)
        key->texts[key->places[i].text].alike |= key->places[i].chosen;
    if (key->alike)
        kv_makers_choose(key);
    key->alike |= key->again || key->guessed; /* These invalidate the time bounds. */
}
