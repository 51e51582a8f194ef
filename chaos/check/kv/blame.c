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

/* A change of this text, which stands where it can't. */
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
    if (place->strange)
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

/* ---- the core ----------------------------------------------------------------------------------
 */

/* Where several appended the same, gets and the times of others tell who made which place. So these
 * belong to the core, and then what tells of them. */
enum { REPORTED_MAX = 200 }; /* a larger core is only counted */
struct core {
    const struct kv_key *key;
    bool *shows;       /* by member */
    uint32_t *returns; /* members, as they returned */
    uint64_t *by;      /* by place: when others than its maker tell that it was there */
    bool *told;        /* by text: others appended the same, and one of them shows it */
    uint32_t count;
};

static void show(struct core *core, uint32_t member)
{
    core->count += !core->shows[member];
    core->shows[member] = true;
}

static int compare_returns(const void *left, const void *right, void *context)
{
    const struct kv_key *key = context;
    uint64_t a = kv_member(key, *(const uint32_t *)left)->end;
    uint64_t b = kv_member(key, *(const uint32_t *)right)->end;
    return COMPARE(a, b);
}

/* What was called, or returned, at this time, and tells of a place. returns: NULL: called. */
static void show_at(struct core *core, uint64_t time, const uint32_t *returns)
{
    const struct kv_key *key = core->key;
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
            show(core, member);
    }
}

/* Does one of those show it? */
static bool is_shown(const struct core *core, const struct kv_text *text)
{
    const struct kv_piece *pieces = core->key->pieces + text->first;
    for (uint32_t i = 0; kv_text_is_alike(text) && i < text->puts + text->appends; i++)
        if (core->shows[pieces[i].member])
            return true;
    return false;
}

/* What it saw was made by one of those. */
static void show_maker(struct core *core, uint32_t member)
{
    const struct kv_key *key = core->key;
    uint32_t saw = key->place_of[member];
    if (kv_member(key, member)->function == KV_PUT || saw == KV_NONE)
        return;
    if (kv_member(key, member)->function == KV_APPEND)
        saw = key->places[saw].before;
    if (saw > 0 && kv_text_is_alike(&key->texts[key->places[saw].text]))
        show(core, key->places[saw].maker);
}

/* What was appended first tells that others were put: see kv_makers.c. */
static void show_start(struct core *core)
{
    const struct kv_key *key = core->key;
    for (uint32_t i = 1; i < key->place_count; i++) {
        if (key->places[i].before > 0 || key->places[i].put)
            continue;
        show(core, key->places[i].get);
        show(core, key->places[i].maker);
        return;
    }
}

static void show_alike(struct core *core)
{
    const struct kv_key *key = core->key;
    for (uint32_t i = 0; i < key->count && !key->strange; i++)
        if (core->shows[i])
            show_maker(core, i);
    for (uint32_t i = 0; i < key->text_count; i++) {
        const struct kv_text *text = &key->texts[i];
        if (core->told[i] || !is_shown(core, text))
            continue;
        core->told[i] = true;
        if (text->puts > 0)
            show_start(core);
        for (uint32_t j = 0; j < text->puts + text->appends; j++)
            show(core, key->pieces[text->first + j].member);
    }
    for (uint32_t i = 1; i < key->place_count; i++) {
        const struct kv_place *place = &key->places[i];
        if (place->put || !core->told[place->text])
            continue;
        const struct kv_place *before = &key->places[place->before];
        show_at(core, before->called > before->from ? before->called : before->from, NULL);
        show_at(core, core->by[i], core->returns);
    }
}

static void find_by(struct core *core)
{
    const struct kv_key *key = core->key;
    memset(core->by, 0xff, key->place_count * sizeof(core->by[0]));
    for (uint32_t i = 0; i < key->count; i++) {
        uint32_t place = key->place_of[i];
        const struct kv_operation *one = kv_member(key, i);
        if (place != KV_NONE && one->function == KV_GET && one->end < core->by[place])
            core->by[place] = one->end;
    }
    for (uint32_t i = key->place_count; i-- > 1;) {
        const struct kv_place *place = &key->places[i];
        uint64_t end =
            kv_is_free(key, place->maker) ? HISTORY_NEVER : kv_member(key, place->maker)->end;
        end = core->by[i] < end ? core->by[i] : end;
        if (!place->put && end < core->by[place->before])
            core->by[place->before] = end;
    }
}

static void complete(struct kv_key *key, bool *shows, uint32_t count)
{
    struct core core = {.key = key, .shows = shows, .count = count};
    core.returns = memory_allocate(key->count * sizeof(core.returns[0]));
    for (uint32_t i = 0; i < key->count; i++)
        core.returns[i] = i;
    qsort_r(core.returns, key->count, sizeof(core.returns[0]), compare_returns, key);
    core.by = memory_allocate(key->place_count * sizeof(core.by[0]));
    core.told = memory_allocate_zeroed(key->text_count + 1, sizeof(core.told[0]));
    find_by(&core);
    for (uint32_t before = 0; before < core.count && core.count <= REPORTED_MAX;) {
        before = core.count;
        show_alike(&core);
    }
    free(core.returns);
    free(core.by);
    free(core.told);
}

/* Returns whether none of those that show it can go. */
static bool find_core(struct kv_key *key, const struct check_linearizable_limits *limits,
                      bool *shows)
{
    uint64_t steps = limits->steps;
    if (kv_pair_find(key, shows))
        return true;
    size_t count = register_shrink(key->operations, key->operation_count, limits, &steps);
    for (size_t i = 0; i < count; i++)
        shows[key->operations[i].index] = true;
    if (!key->strange)
        complete(key, shows, (uint32_t)count);
    return steps > 0;
}

void kv_key_blame(struct kv_key *key, const struct check_linearizable_limits *limits,
                  struct kv_registers *registers, struct check_linearizable *result)
{
    bool *shows = memory_allocate_zeroed(key->count, sizeof(*shows));
    result->smallest = find_core(key, limits, shows);
    for (uint32_t i = 0; i < key->count; i++)
        if (shows[i])
            result->core[result->core_count++] = key->members[i];
    free(shows);
    registers->roles = make_roles(key);
}
