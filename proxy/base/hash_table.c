/* The table uses open addressing with linear probing, and at most half of its slots are in use. */
#include "proxy/base/hash_table.h"

#include <stdlib.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

/* Returns the slot that has the key, or the empty one where it belongs. */
static uint32_t *find_slot(const struct hash_table *table, int64_t key)
{
    size_t mask = table->slot_count - 1, at = (size_t)random_mix((uint64_t)key) & mask;
    while (table->slots[at] && table->entries[table->slots[at] - 1].key != key)
        at = (at + 1) & mask;
    return &table->slots[at];
}

static void grow(struct hash_table *table)
{
    memory_must(table->count <= UINT32_MAX / 4 ? table : NULL); /* An index must fit a slot. */
    table->slot_count = table->slot_count ? 4 * table->slot_count : 32;
    table->entries = memory_resize(table->entries, table->slot_count / 2, sizeof(*table->entries));
    free(table->slots);
    table->slots = memory_allocate_zeroed(table->slot_count, sizeof(*table->slots));
    for (uint32_t i = 0; i < table->count; i++)
        *find_slot(table, table->entries[i].key) = i + 1;
}

int64_t *hash_table_at(struct hash_table *table, int64_t key, int64_t initial)
{
    if (2 * table->count == table->slot_count)
        grow(table);
    uint32_t *slot = find_slot(table, key);
    if (!*slot) {
        table->entries[table->count++] = (struct hash_entry){key, initial};
        *slot = (uint32_t)table->count;
    }
    return &table->entries[*slot - 1].value;
}

int64_t hash_table_get(const struct hash_table *table, int64_t key, int64_t missing)
{
    uint32_t slot = table->count ? *find_slot(table, key) : 0;
    return slot ? table->entries[slot - 1].value : missing;
}

void hash_table_free(struct hash_table *table)
{
    free(table->entries);
    free(table->slots);
    *table = (struct hash_table){0};
}
