/* Builds the counterexample of a key that is not linearizable: the operations, and what the gets
 * show about each of them. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/kv/key.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

/* ---- roles -------------------------------------------------------------------------------------
 */

static uint32_t change_of(const struct kv_key *key, uint32_t place)
{
    return place == 0 ? KV_START : key->members[key->places[place].maker];
}

/* Returns an operation that appended or put the text, or KV_NOBODY. */
static uint32_t change_with(const struct kv_key *key, uint32_t text)
{
    if (text == KV_NONE)
        return KV_NOBODY;
    const struct kv_text *wrong = &key->texts[text];
    uint32_t piece = wrong->first + (wrong->appends ? wrong->puts : 0);
    return key->members[key->pieces[piece].member];
}

static void set_role(const struct kv_key *key, uint32_t member, struct kv_role *role)
{
    enum kv_function function = kv_member(key, member)->function;
    uint32_t here = key->place_of[member];
    if (here == KV_NONE || function == KV_PUT)
        return;
    const struct kv_place *place = &key->places[here];
    if (place->impossible)
        role->shown_by = change_with(key, place->text);
    else
        role->after = change_of(key, function == KV_GET ? here : place->before);
    if (function == KV_APPEND)
        role->shown_by = key->members[place->get];
}

static struct kv_role *make_roles(const struct kv_key *key)
{
    struct kv_role *roles = memory_allocate(key->history->count * sizeof(*roles));
    for (size_t i = 0; i < key->history->count; i++)
        roles[i] = (struct kv_role){.after = KV_NOBODY, .shown_by = KV_NOBODY};
    for (uint32_t i = 0; i < key->count; i++)
        set_role(key, i, &roles[key->members[i]]);
    for (uint32_t i = 0; i < key->text_count; i++) {
        const struct kv_text *text = &key->texts[i];
        for (uint32_t j = 0; j < text->puts + text->appends; j++) {
            struct kv_role *role = &roles[key->members[key->pieces[text->first + j].member]];
            role->times = text->appends;
            role->alike = text->appends + text->puts > 1;
        }
    }
    return roles;
}

/* ---- the counterexample ---------------------------------------------------------------------- */

/* If several operations appended the same text, the gets and the times of other operations show
 * which one created which place. They therefore belong to the counterexample, with their own
 * evidence. */
enum { REPORTED_MAX = 200 }; /* A larger counterexample is only counted. */
struct counterexample {
    const struct kv_key *key;
    bool *shows;       /* for each member, whether it is included */
    uint32_t *returns; /* the members, sorted by return time */
    uint64_t *by;   /* For each place, the time by which other operations show that it existed. */
    bool *expanded; /* For each text, whether its equal appends have been added. */
    uint32_t count;
};

static void show(struct counterexample *counterexample, uint32_t member)
{
    counterexample->count += !counterexample->shows[member];
    counterexample->shows[member] = true;
}

/* Adds the operations that were called at this time and give evidence of a place. If `returns` is
 * not NULL, it adds those that returned at this time instead. */
static void show_at(struct counterexample *counterexample, uint64_t time, const uint32_t *returns)
{
    const struct kv_key *key = counterexample->key;
    uint32_t low = SORTED_SEARCH(
        at, 0, key->count,
        (returns ? kv_member(key, returns[at])->end : kv_member(key, at)->invoke) < time);
    for (; low < key->count && time < HISTORY_NEVER; low++) {
        uint32_t member = returns ? returns[low] : low;
        const struct kv_operation *one = kv_member(key, member);
        if ((returns ? one->end : one->invoke) != time)
            return;
        if (key->place_of[member] != KV_NONE &&
            (one->function == KV_GET || !kv_is_free(key, member)))
            show(counterexample, member);
    }
}

/* Returns true if the text is repeated and one of its writers is in the counterexample. */
static bool is_shown(const struct counterexample *counterexample, const struct kv_text *text)
{
    const struct kv_piece *pieces = counterexample->key->pieces + text->first;
    for (uint32_t i = 0; kv_text_is_alike(text) && i < text->puts + text->appends; i++)
        if (counterexample->shows[pieces[i].member])
            return true;
    return false;
}

/* Adds the writer of the last piece that the member saw, if that text is repeated. */
static void show_maker(struct counterexample *counterexample, uint32_t member)
{
    const struct kv_key *key = counterexample->key;
    uint32_t saw = key->place_of[member];
    if (kv_member(key, member)->function == KV_PUT || saw == KV_NONE)
        return;
    if (kv_member(key, member)->function == KV_APPEND)
        saw = key->places[saw].before;
    if (saw > 0 && kv_text_is_alike(&key->texts[key->places[saw].text]))
        show(counterexample, key->places[saw].maker);
}

/* The first append shows that the other texts were put (see makers.c). */
static void show_start(struct counterexample *counterexample)
{
    const struct kv_key *key = counterexample->key;
    for (uint32_t i = 1; i < key->place_count; i++) {
        if (key->places[i].before > 0 || key->places[i].put)
            continue;
        show(counterexample, key->places[i].get);
        show(counterexample, key->places[i].maker);
        return;
    }
}

static void show_alike(struct counterexample *counterexample)
{
    const struct kv_key *key = counterexample->key;
    for (uint32_t i = 0; i < key->count && !key->impossible; i++)
        if (counterexample->shows[i])
            show_maker(counterexample, i);
    for (uint32_t i = 0; i < key->text_count; i++) {
        const struct kv_text *text = &key->texts[i];
        if (counterexample->expanded[i] || !is_shown(counterexample, text))
            continue;
        counterexample->expanded[i] = true;
        if (text->puts > 0)
            show_start(counterexample);
        for (uint32_t j = 0; j < text->puts + text->appends; j++)
            show(counterexample, key->pieces[text->first + j].member);
    }
    for (uint32_t i = 1; i < key->place_count; i++) {
        const struct kv_place *place = &key->places[i];
        if (place->put || !counterexample->expanded[place->text])
            continue;
        const struct kv_place *before = &key->places[place->before];
        show_at(counterexample, before->called > before->from ? before->called : before->from,
                NULL);
        show_at(counterexample, counterexample->by[i], counterexample->returns);
    }
}

static void find_by(struct counterexample *counterexample)
{
    const struct kv_key *key = counterexample->key;
    memset(counterexample->by, 0xff, key->place_count * sizeof(counterexample->by[0]));
    for (uint32_t i = 0; i < key->count; i++) {
        uint32_t place = key->place_of[i];
        const struct kv_operation *one = kv_member(key, i);
        if (place != KV_NONE && one->function == KV_GET && one->end < counterexample->by[place])
            counterexample->by[place] = one->end;
    }
    for (uint32_t i = key->place_count; i-- > 1;) {
        const struct kv_place *place = &key->places[i];
        uint64_t end =
            kv_is_free(key, place->maker) ? HISTORY_NEVER : kv_member(key, place->maker)->end;
        end = counterexample->by[i] < end ? counterexample->by[i] : end;
        if (!place->put && end < counterexample->by[place->before])
            counterexample->by[place->before] = end;
    }
}

static void complete(struct kv_key *key, bool *shows, uint32_t count)
{
    struct counterexample counterexample = {.key = key, .shows = shows, .count = count};
    counterexample.returns = memory_allocate(key->count * sizeof(counterexample.returns[0]));
    for (uint32_t i = 0; i < key->count; i++)
        counterexample.returns[i] = i;
    qsort_r(counterexample.returns, key->count, sizeof(counterexample.returns[0]),
            kv_compare_returns, key);
    counterexample.by = memory_allocate(key->place_count * sizeof(counterexample.by[0]));
    counterexample.expanded =
        memory_allocate_zeroed(key->text_count + 1, sizeof(counterexample.expanded[0]));
    find_by(&counterexample);
    for (uint32_t before = 0;
         before < counterexample.count && counterexample.count <= REPORTED_MAX;) {
        before = counterexample.count;
        show_alike(&counterexample);
    }
    free(counterexample.returns);
    free(counterexample.by);
    free(counterexample.expanded);
}

/* Marks the members of a counterexample in `shows`. Returns true if it is minimal. */
static bool find_counterexample(struct kv_key *key, const struct check_linearizable_limits *limits,
                                bool *shows)
{
    uint64_t steps = limits->steps;
    if (kv_pair_find(key, shows))
        return true;
    size_t count = register_shrink(key->operations, key->operation_count, limits, &steps);
    for (size_t i = 0; i < count; i++)
        shows[key->operations[i].index] = true;
    if (!key->impossible)
        complete(key, shows, (uint32_t)count);
    return steps > 0;
}

void kv_key_blame(struct kv_key *key, const struct check_linearizable_limits *limits,
                  struct kv_registers *registers, struct check_linearizable *result)
{
    bool *shows = memory_allocate_zeroed(key->count, sizeof(*shows));
    result->smallest = find_counterexample(key, limits, shows);
    for (uint32_t i = 0; i < key->count; i++)
        if (shows[i])
            result->counterexample[result->counterexample_count++] = key->members[i];
    free(shows);
    registers->roles = make_roles(key);
}
