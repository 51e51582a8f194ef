#include "chaos/check/parts.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

#define NO_PART UINT32_MAX

/* Returns false if the budget lacks room for more parts and for the copy that sorting needs. */
static bool add_key(struct parts *parts, const char *key, size_t *capacity, uint64_t memory_bytes)
{
    if (parts->count == *capacity) {
        size_t more = *capacity ? *capacity : 16;
        parts->bytes += 2 * more * sizeof(parts->items[0]);
        if (parts->bytes > memory_bytes)
            return false;
        *capacity += more;
        parts->items = memory_resize(parts->items, *capacity, sizeof(parts->items[0]));
    }
    parts->items[parts->count++] = (struct part){.key = key};
    return true;
}

/* Numbers the keys in order of appearance, and stores each operation's key number in `of`. The hash
 * table's size `slots` is a power of two. */
static bool find_keys(struct parts *parts, const struct history *history, uint64_t memory_bytes,
                      uint32_t *table, size_t slots, uint32_t *of)
{
    size_t capacity = 0;
    memset(table, 0xff, slots * sizeof(*table));
    for (size_t i = 0; i < history->count; i++) {
        const char *key = history->operations[i].key;
        size_t slot = (size_t)random_key_fold_text(0, key) & (slots - 1);
        while (table[slot] != NO_PART && strcmp(parts->items[table[slot]].key, key) != 0)
            slot = (slot + 1) & (slots - 1);
        if (table[slot] == NO_PART) {
            table[slot] = (uint32_t)parts->count;
            if (!add_key(parts, key, &capacity, memory_bytes))
                return false;
        }
        of[i] = table[slot];
    }
    return true;
}

static int compare_keys(const void *left, const void *right, void *context)
{
    const struct part *parts = context;
    return strcmp(parts[*(const uint32_t *)left].key, parts[*(const uint32_t *)right].key);
}

/* Sorts the parts by key and renumbers `of`. `order` is scratch space for two numbers per part. */
static void sort_keys(struct parts *parts, uint32_t *order, size_t count, uint32_t *of)
{
    uint32_t *place = order + parts->count;
    for (size_t i = 0; i < parts->count; i++)
        order[i] = (uint32_t)i;
    if (parts->count > 1)
        qsort_r(order, parts->count, sizeof(*order), compare_keys, parts->items);
    struct part *sorted = memory_allocate_zeroed(parts->count, sizeof(*sorted));
    for (size_t i = 0; i < parts->count; i++) {
        sorted[i] = parts->items[order[i]];
        place[order[i]] = (uint32_t)i;
    }
    free(parts->items);
    parts->items = sorted;
    for (size_t i = 0; i < count; i++)
        of[i] = place[of[i]];
}

static int compare_calls(const void *left, const void *right)
{
    const struct register_operation *a = left, *b = right;
    return COMPARE(a->invoke_ns, b->invoke_ns) ?: COMPARE(a->index, b->index);
}

static void fill(struct parts *parts, const struct history *history, const uint32_t *of)
{
    struct register_operation operation;
    for (size_t i = 0; i < history->count; i++)
        parts->items[of[i]].count += register_operation_of(&history->operations[i], i, &operation);
    for (size_t i = 0; i < parts->count; i++) {
        parts->items[i].first = parts->operation_count;
        parts->operation_count += parts->items[i].count;
        parts->items[i].count = 0;
    }
    parts->operations =
        memory_allocate_zeroed(parts->operation_count + 1, sizeof(parts->operations[0]));
    for (size_t i = 0; i < history->count; i++) {
        struct part *part = &parts->items[of[i]];
        if (register_operation_of(&history->operations[i], i, &operation))
            parts->operations[part->first + part->count++] = operation;
    }
    for (size_t i = 0; i < parts->count; i++) {
        struct register_operation *first = parts->operations + parts->items[i].first;
        size_t count = parts->items[i].count, sorted = 1;
        while (sorted < count && first[sorted - 1].invoke_ns <= first[sorted].invoke_ns)
            sorted++;
        if (sorted < count)
            qsort(first, count, sizeof(*first), compare_calls);
    }
}

/* Returns true if another operation could have observed an acknowledged change. The operations must
 * be in invocation order. */
static bool is_tested(const struct register_operation *operations, size_t count)
{
    bool changed = false, looked = false;
    uint64_t looked_ns = 0; /* the latest return of an observer */
    for (size_t i = 0; i < count; i++) {
        const struct register_operation *operation = &operations[i];
        bool changes = operation->kind == REGISTER_WRITE || operation->kind == REGISTER_CAS;
        bool looks = operation->kind != REGISTER_WRITE;
        if (operation->optional)
            continue;
        if ((looks && changed) || (changes && looked && looked_ns >= operation->invoke_ns))
            return true;
        changed |= changes;
        looked |= looks;
        if (looks && operation->return_ns > looked_ns)
            looked_ns = operation->return_ns;
    }
    return false;
}

bool parts_create(struct parts *parts, const struct history *history, uint64_t memory_bytes)
{
    size_t count = history->count, slots = 4;
    while (slots < 2 * count)
        slots *= 2;
    *parts = (struct parts){.bytes = slots * sizeof(uint32_t)};
    parts->bytes += count * (sizeof(struct register_operation) + sizeof(uint32_t));
    if (parts->bytes > memory_bytes)
        return false;
    uint32_t *of = memory_allocate_zeroed(count + 1, sizeof(*of));
    uint32_t *table = memory_allocate_zeroed(slots, sizeof(*table));
    bool fit = find_keys(parts, history, memory_bytes, table, slots, of);
    if (fit)
        sort_keys(parts, table, count, of);
    free(table);
    if (!fit) {
        free(of);
        parts_free(parts);
        return false;
    }
    fill(parts, history, of);
    free(of);
    for (size_t i = 0; i < parts->count; i++)
        parts->items[i].tested =
            is_tested(parts->operations + parts->items[i].first, parts->items[i].count);
    parts->bytes = parts->operation_count * sizeof(parts->operations[0]) +
                   parts->count * sizeof(parts->items[0]);
    return true;
}

void parts_free(struct parts *parts)
{
    free(parts->items);
    free(parts->operations);
    *parts = (struct parts){0};
}
