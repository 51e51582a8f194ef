/* A growing hash table from integers to integers. It uses linear probing. Zero it before use.
 *
 * The entries are an array in insertion order, so iteration does not depend on the hash function.
 * They cannot be removed. The table aborts the process when memory runs out, so the data path and
 * the checkers that have a memory limit keep preallocated tables of their own. */
#ifndef SEVER_BASE_HASH_TABLE_H
#define SEVER_BASE_HASH_TABLE_H

#include <stdlib.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

struct hash_entry {
    int64_t key, value;
};

struct hash_table {
    struct hash_entry *entries;
    size_t count;
    uint32_t *slots; /* Each is the index of an entry plus 1, or 0 if it is empty. */
    size_t slot_count;
};

/* Returns the slot that has the key, or the empty one where it belongs. */
static inline uint32_t *hash_table_slot(const struct hash_table *table, int64_t key)
{
    size_t mask = table->slot_count - 1, at = (size_t)random_mix((uint64_t)key) & mask;
    while (table->slots[at] && table->entries[table->slots[at] - 1].key != key)
        at = (at + 1) & mask;
    return &table->slots[at];
}

static inline void hash_table_grow(struct hash_table *table)
{
    memory_must(table->count <= UINT32_MAX / 4 ? table : NULL); /* An index must fit a slot. */
    table->slot_count = table->slot_count ? 4 * table->slot_count : 32;
    table->entries = memory_resize(table->entries, table->slot_count / 2, sizeof(*table->entries));
    free(table->slots);
    table->slots = memory_allocate_zeroed(table->slot_count, sizeof(*table->slots));
    for (uint32_t i = 0; i < table->count; i++)
        *hash_table_slot(table, table->entries[i].key) = i + 1;
}

/* Returns the address of the key's value, which is valid until the next call. A new key is added
 * with the value `initial`. */
static inline int64_t *hash_table_at(struct hash_table *table, int64_t key, int64_t initial)
{
    if (2 * table->count == table->slot_count)
        hash_table_grow(table);
    uint32_t *slot = hash_table_slot(table, key);
    if (!*slot) {
        table->entries[table->count++] = (struct hash_entry){key, initial};
        *slot = (uint32_t)table->count;
    }
    return &table->entries[*slot - 1].value;
}

/* Returns the key's value, or `missing` if the table does not have the key. */
static inline int64_t hash_table_get(const struct hash_table *table, int64_t key, int64_t missing)
{
    uint32_t slot = table->count ? *hash_table_slot(table, key) : 0;
    return slot ? table->entries[slot - 1].value : missing;
}

/* These use the table to count keys. Adding returns the new count, which may be negative. */
#define hash_table_add(table, key, change) (*hash_table_at(table, key, 0) += (change))
#define hash_table_count(table, key) hash_table_get(table, key, 0)

/* Leaves the table empty and ready for use. */
static inline void hash_table_free(struct hash_table *table)
{
    free(table->entries);
    free(table->slots);
    *table = (struct hash_table){0};
}

#endif
