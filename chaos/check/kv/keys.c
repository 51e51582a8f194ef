#include "chaos/check/kv/keys.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

#define NO_PART UINT32_MAX

static bool afford(struct kv_keys *keys, uint64_t bytes, uint64_t memory_bytes)
{
    keys->bytes += bytes;
    return keys->bytes <= memory_bytes;
}

/* Numbers the keys in order of appearance, and stores each operation's key number in `of`. `slots`
 * is a hash table whose size `count` is a power of two. */
static bool find_names(struct kv_keys *keys, const struct kv_history *history, uint32_t *slots,
                       size_t count, uint32_t *of, uint64_t memory_bytes)
{
    size_t capacity = 0;
    memset(slots, 0xff, count * sizeof(*slots));
    for (size_t i = 0; i < history->count; i++) {
        const char *name = history->operations[i].key;
        size_t slot = (size_t)random_key_fold_text(0, name) & (count - 1);
        while (slots[slot] != NO_PART && strcmp(keys->parts[slots[slot]].name, name) != 0)
            slot = (slot + 1) & (count - 1);
        if (slots[slot] == NO_PART) {
            if (keys->count == capacity) {
                size_t more = capacity ? capacity : 16;
                if (!afford(keys, 2 * more * sizeof(keys->parts[0]), memory_bytes))
                    return false;
                capacity += more;
                keys->parts = memory_resize(keys->parts, capacity, sizeof(keys->parts[0]));
            }
            slots[slot] = keys->count;
            keys->parts[keys->count++] =
                (struct kv_part){.name = name, .result.verdict = CHECK_UNKNOWN};
        }
        of[i] = slots[slot];
    }
    return true;
}

static int compare_names(const void *left, const void *right)
{
    const struct kv_part *a = left, *b = right;
    return strcmp(a->name, b->name);
}

/* A key counts as tested if a get returned after an acknowledged change was invoked. */
static void summarize(struct kv_part *part, const uint32_t *members,
                      const struct kv_history *history)
{
    uint64_t changed = HISTORY_NEVER, looked = 0;
    for (uint32_t i = 0; i < part->count; i++) {
        const struct kv_operation *operation = &history->operations[members[i]];
        bool get = operation->function == KV_GET, ok = operation->outcome == HISTORY_OK;
        part->taking_part += ok || (!get && operation->outcome == HISTORY_UNKNOWN);
        if (ok && get && operation->end > looked)
            looked = operation->end;
        if (ok && !get && operation->invoke < changed)
            changed = operation->invoke;
    }
    part->tested = changed <= looked;
}

/* Groups the operations by key. */
static void fill(struct kv_keys *keys, const struct kv_history *history, const uint32_t *of)
{
    uint32_t next = 0;
    for (size_t i = 0; i < history->count; i++)
        /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): Each key has a part. */
        keys->parts[of[i]].count++;
    for (uint32_t i = 0; i < keys->count; i++) {
        keys->parts[i].first = next;
        next += keys->parts[i].count;
        keys->parts[i].count = 0;
    }
    for (uint32_t i = 0; i < history->count; i++) {
        struct kv_part *part = &keys->parts[of[i]];
        keys->members[part->first + part->count++] = i;
    }
}

bool kv_keys_create(struct kv_keys *keys, const struct kv_history *history, uint64_t memory_bytes)
{
    size_t count = history->count, slots = 4;
    assert(count < NO_PART / 4);
    while (slots < 2 * count)
        slots *= 2;
    *keys = (struct kv_keys){0};
    if (!afford(keys, (slots + 2 * count) * sizeof(uint32_t), memory_bytes))
        return false;
    uint32_t *table = memory_allocate(slots * sizeof(*table));
    uint32_t *of = memory_allocate(count * sizeof(*of));
    bool fit = find_names(keys, history, table, slots, of, memory_bytes);
    free(table);
    keys->members = memory_allocate(count * sizeof(keys->members[0]));
    if (fit)
        fill(keys, history, of);
    else
        kv_keys_free(keys);
    free(of);
    if (keys->count > 1)
        qsort(keys->parts, keys->count, sizeof(keys->parts[0]), compare_names);
    for (uint32_t i = 0; i < keys->count; i++)
        summarize(&keys->parts[i], keys->members + keys->parts[i].first, history);
    return fit;
}

void kv_keys_free(struct kv_keys *keys)
{
    free(keys->parts);
    free(keys->members);
    *keys = (struct kv_keys){0};
}
