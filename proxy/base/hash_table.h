/* A growing hash table from integers to integers. Zero it before use.
 *
 * The entries are an array in insertion order, so iteration does not depend on the hash function.
 * They cannot be removed. The table aborts the process when memory runs out, so the data path and
 * the checkers that have a memory limit keep preallocated tables of their own. */
#ifndef SEVER_BASE_HASH_TABLE_H
#define SEVER_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hash_entry {
    int64_t key, value;
};

struct hash_table {
    struct hash_entry *entries;
    size_t count;
    uint32_t *slots; /* Each is the index of an entry plus 1, or 0 if it is empty. */
    size_t slot_count;
};

/* Returns the address of the key's value, which is valid until the next call. A new key is added
 * with the value `initial`. */
int64_t *hash_table_at(struct hash_table *table, int64_t key, int64_t initial);
/* Returns the key's value, or `missing` if the table does not have the key. */
int64_t hash_table_get(const struct hash_table *table, int64_t key, int64_t missing);
/* Leaves the table empty and ready for use. */
void hash_table_free(struct hash_table *table);

#endif
