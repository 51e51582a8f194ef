/* A string only grows between two puts. A get must therefore return at least as many bytes as an
 * earlier get or put showed, plus the bytes of all appends that lie entirely between the two. Each
 * get is compared with the earlier operations, from the nearest one back to the last put. */
#include "chaos/check/kv/length.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum { STEPS_MAX = 200000000 };

struct entry {
    const struct kv_operation *operation;
    bool known;  /* It shows the string's length, and no put called before it can follow it. */
    size_t next; /* the first entry that was called after it had returned */
    size_t puts; /* the number of puts in earlier entries */
    size_t appends, bytes; /* totals of the appends from here on that precede the current get */
};

static size_t first_after(const struct entry *entries, size_t count, uint64_t time)
{
    return SORTED_SEARCH(at, 0, count, entries[at].operation->invoke <= time);
}

/* Collects the key's operations and returns their number. An extra entry counts all puts. */
static size_t collect(const struct kv_history *history, const char *key, struct entry *entries)
{
    size_t count = 0;
    uint64_t put_end = 0;
    for (size_t i = 0; i < history->count; i++) {
        const struct kv_operation *one = &history->operations[i];
        if (one->outcome == HISTORY_FAIL || strcmp(one->key, key) != 0)
            continue;
        struct entry *entry = &entries[count++];
        entry->operation = one;
        entry->known = one->function != KV_APPEND && one->outcome == HISTORY_OK &&
                       (entry->puts == 0 || put_end < one->invoke);
        entries[count].puts = entry->puts + (one->function == KV_PUT);
        if (one->function == KV_PUT && one->end > put_end)
            put_end = one->end;
    }
    for (size_t i = 0; i < count; i++)
        entries[i].next = first_after(entries, count, entries[i].operation->end);
    return count;
}

static bool is_short(const struct kv_operation *since, const struct entry *from,
                     struct kv_shortfall *found)
{
    found->since = since;
    found->appends = from->appends;
    found->bytes = from->bytes;
    return found->get->value.length < (since ? since->value.length : 0) + from->bytes;
}

static bool look_back(struct entry *entries, size_t get, size_t *steps, struct kv_shortfall *found)
{
    found->get = entries[get].operation;
    for (size_t i = get; i-- > 0; ++*steps) {
        struct entry *entry = &entries[i];
        const struct kv_operation *one = entry->operation;
        bool returned = entry->next <= get, counts = returned && one->function == KV_APPEND;
        entry->appends = entries[i + 1].appends + counts;
        entry->bytes = entries[i + 1].bytes + (counts ? one->value.length : 0);
        if (returned && entry->known && is_short(one, &entries[entry->next], found))
            return true;
        if (one->function == KV_PUT)
            return false;
    }
    return is_short(NULL, entries, found);
}

bool kv_length_find(const struct kv_history *history, const char *key, struct kv_shortfall *found)
{
    struct entry *entries = memory_allocate_zeroed(history->count + 1, sizeof(*entries));
    size_t count = collect(history, key, entries), steps = 0;
    bool is_found = false;
    for (size_t i = 0; i < count && !is_found && steps < STEPS_MAX; i++)
        if (entries[i].known && entries[entries[i].next].puts == entries[i].puts)
            is_found = look_back(entries, i, &steps, found); /* No put overlaps this get. */
    free(entries);
    return is_found;
}
