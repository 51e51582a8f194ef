#include "chaos/calibration/model/places.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

enum { RANK_BEST = 3 }; /* A word with the rank 0 is no candidate. */
enum { VALUE_DIGITS = 9, DAY_S = 24 * 3600 };

typedef unsigned rank_fn(const struct reply_word *word);

static void add_place(struct places *places, uint32_t place)
{
    if (places->count < PLACES_MAX)
        places->items[places->count++] = place;
}

static void list_by_rank(const struct reply *reply, rank_fn *rank_of, struct places *places)
{
    places->count = 0;
    for (unsigned rank = RANK_BEST; rank > 0; rank--)
        for (const struct reply_word *word = reply->words;
             word && word < reply->words + reply->count; word++)
            if (!word->is_key && !word->echo && rank_of(word) == rank)
                add_place(places, word->place);
}

const char *places_get_text(const struct reply *reply, uint32_t place)
{
    const struct reply_word *word = reply_find(reply, place);
    return place == PLACE_WHOLE ? reply->text : word ? word->text : NULL;
}

/* ---- ids ------------------------------------------------------------------------------------- */

static bool varies(const struct reply *const *replies, size_t count, const struct reply_word *word)
{
    for (size_t i = 1; i < count; i++) {
        const struct reply_word *other = reply_find(replies[i], word->place);
        if (other && strcmp(other->text, word->text) != 0)
            return true;
    }
    return false;
}

static bool is_in_all(const struct reply *const *replies, size_t count, uint32_t place)
{
    for (size_t i = 0; i < count; i++)
        if (!reply_find(replies[i], place))
            return false;
    return true;
}

static unsigned rank_id(const struct reply_word *word)
{
    static const char *const ids[] = {"id", "uuid", "ulid", "guid", "uid", "snowflake", NULL};
    static const char *const results[] = {"value", "result", "next*", "number", "data", NULL};
    static const char *const parts[] = {"seq*", "local", "epoch", "block", "thread", NULL};
    if (reply_is_time(word) || reply_names_request(word) || reply_names_server(word))
        return 0;
    if (reply_name_has(word->label, parts))
        return 1;
    return reply_name_has(word->label, ids) ? 3 : reply_name_has(word->label, results) ? 2 : 1;
}

/* A time with a key may be a part too, and leaving out a part would make different ids equal. */
static void list_id_parts(const struct reply *const *replies, size_t count,
                          const struct reply_word *core, struct places *id)
{
    if (!strpbrk(replies[0]->text, " \n\"")) { /* It is all one id, such as alpha:17. */
        add_place(id, replies[0]->count > 1 ? PLACE_WHOLE : core->place);
        return;
    }
    for (size_t i = 0; i < replies[0]->count; i++) {
        const struct reply_word *word = &replies[0]->words[i];
        bool is_near = *core->label || word->line == core->line;
        if (!is_near || reply_names_request(word))
            continue;
        if (word->is_key ? word->kind != REPLY_TEXT : !is_in_all(replies, count, word->place)) {
            *id = (struct places){{PLACE_WHOLE}, 1};
            return;
        }
        if (!word->is_key &&
            (word->kind != REPLY_TEXT || reply_names_server(word) || varies(replies, count, word)))
            add_place(id, word->place);
    }
}

bool places_find_id(const struct reply *const *replies, size_t count, struct places *id)
{
    struct places candidates;
    list_by_rank(replies[0], rank_id, &candidates);
    id->count = 0;
    for (size_t i = 0; i < candidates.count && !id->count; i++) {
        const struct reply_word *word = reply_find(replies[0], candidates.items[i]);
        if (!varies(replies, count, word))
            continue;
        if (rank_id(word) > 1 && is_in_all(replies, count, word->place))
            add_place(id, word->place);
        else if (!replies[0]->error_signs)
            list_id_parts(replies, count, word, id);
    }
    return id->count > 0;
}

bool places_append_id(const struct places *id, const struct reply *reply, struct text *out)
{
    int64_t number;
    if (id->count == 1 && reply_find_number(reply, id->items[0], &number) &&
        (number == 0 || number == -1))
        return false;
    for (size_t i = 0; i < id->count; i++) {
        const char *part = places_get_text(reply, id->items[i]);
        if (!part || !*part)
            return false;
        text_append(out, "%s%s", i ? " " : "", part);
    }
    return id->count > 0;
}

/* ---- locks ----------------------------------------------------------------------------------- */

static const char *const token_parts[] = {"token", "fenc*", NULL};

/* The ids of leases and sessions often rise too, but nothing promises that. Neither does a number
 * of which the name says nothing, such as a statistic. */
static unsigned rank_token(const struct reply_word *word)
{
    static const char *const orders[] = {"rev", "revision", "index",      "version", "epoch",
                                         "seq", "sequence", "generation", "zxid",    NULL};
    static const char *const others[] = {"id", "lease", "session", NULL};
    if (word->kind != REPLY_NUMBER || reply_is_time(word) || reply_names_request(word))
        return 0;
    if (reply_name_has(word->name, token_parts))
        return 3;
    if (reply_name_has(word->name, others) || reply_names_server(word))
        return 0;
    return reply_name_has(word->name, orders) ? 2 : !*word->label;
}

static bool rises_like_token(const struct places_grants *grants, uint32_t place)
{
    bool follows_clock = true;
    int64_t previous = 0;
    for (size_t i = 0; i < grants->count; i++) {
        const struct reply_word *word = reply_find(grants->items[i].reply, place);
        if (!word || word->kind != REPLY_NUMBER || word->has_fraction || word->number < 0 ||
            (i && word->number <= previous))
            return false;
        uint64_t elapsed_ms = i ? grants->items[i].at_ms - grants->items[i - 1].at_ms : 0;
        follows_clock &= (uint64_t)(word->number - previous) >= elapsed_ms / 4;
        previous = word->number;
    }
    return !follows_clock && (previous < grants->now_s - DAY_S || previous > grants->now_s + DAY_S);
}

static bool counts_requests(const struct places_grants *grants, const struct reply_word *word)
{
    int64_t first, second;
    return grants->busy[0] && grants->busy[1] && *word->label && rank_token(word) < RANK_BEST &&
           reply_find_number(grants->busy[0], word->place, &first) &&
           reply_find_number(grants->busy[1], word->place, &second) && second > first;
}

uint32_t places_find_token(const struct places_grants *grants)
{
    struct places candidates;
    const struct reply *first = grants->items[0].reply;
    list_by_rank(first, rank_token, &candidates);
    for (size_t i = 0; i < candidates.count; i++) {
        const struct reply_word *word = reply_find(first, candidates.items[i]);
        if (rises_like_token(grants, word->place) && !counts_requests(grants, word))
            return word->place;
        if (rank_token(word) == RANK_BEST)
            return 0; /* The service calls this its token, so no other number is one. */
    }
    return 0;
}

static unsigned rank_handle(const struct reply_word *word)
{
    static const char *const handles[] = {"id",  "lease",  "session", "handle", "secret",
                                          "key", "ticket", "uuid",    NULL};
    if (reply_is_time(word) || reply_names_request(word) || reply_names_server(word))
        return 0;
    if (reply_name_has(word->name, token_parts))
        return 3;
    if (reply_name_has(word->name, handles))
        return 2;
    return word->kind != REPLY_TEXT || strlen(word->text) >= VALUE_DIGITS;
}

void places_list_handles(const struct reply *grant, struct places *handles)
{
    list_by_rank(grant, rank_handle, handles);
    if (*grant->text && !strpbrk(grant->text, " \n{"))
        add_place(handles, PLACE_WHOLE);
}

void places_forge_handle(char *handle, size_t size)
{
    size_t length = strlen(handle);
    if (length < VALUE_DIGITS && strspn(handle, DIGITS) == length) {
        snprintf(handle, size, "999999999");
        return;
    }
    for (char *at = handle + length / 2; *at; at++) {
        if (isdigit((unsigned char)*at))
            *at = *at == '1' ? '2' : '1';
        else if (islower((unsigned char)*at))
            *at = *at == 'a' ? 'b' : 'a';
        else if (isupper((unsigned char)*at))
            *at = *at == 'A' ? 'B' : 'A';
    }
}

/* ---- totals and values ----------------------------------------------------------------------- */

static unsigned rank_total(const struct reply_word *word)
{
    static const char *const totals[] = {"total", "sum", "value", "balance", "result", NULL};
    static const char *const others[] = {"version", "rev",     "revision", "index", "seq*",
                                         "local",   "applied", "ops",      NULL};
    if (word->kind != REPLY_NUMBER || reply_is_time(word) || reply_names_server(word))
        return 0;
    if (reply_name_has(word->name, others) || reply_names_request(word) || *word->label == '#')
        return 1;
    return reply_name_has(word->name, totals) ? 3 : 2;
}

void places_list_totals(const struct reply *read, struct places *totals)
{
    list_by_rank(read, rank_total, totals);
}

void places_keep_risen(struct places *totals, const struct reply *before, const struct reply *after,
                       int64_t amount)
{
    size_t kept = 0;
    for (size_t i = 0; i < totals->count; i++) {
        int64_t old, new, rise;
        if (reply_find_number(before, totals->items[i], &old) &&
            reply_find_number(after, totals->items[i], &new) &&
            !__builtin_sub_overflow(new, old, &rise) && rise == amount)
            totals->items[kept++] = totals->items[i];
    }
    totals->count = kept;
}

static int64_t value_of(const struct reply_word *word)
{
    if (word->kind == REPLY_NUMBER)
        return word->number;
    for (const char *at = word->text; (at = strpbrk(at, DIGITS)); at += strspn(at, DIGITS))
        if (strspn(at, DIGITS) == VALUE_DIGITS)
            return strtoll(at, NULL, 10);
    return 0;
}

uint32_t places_find_value(const struct reply *read, int64_t value)
{
    for (size_t i = 0; i < read->count; i++)
        if (!read->words[i].is_key && value_of(&read->words[i]) == value)
            return read->words[i].place;
    return 0;
}

int64_t places_get_value(const struct reply *read, uint32_t place)
{
    const struct reply_word *word = reply_find(read, place);
    return word ? value_of(word) : 0;
}
