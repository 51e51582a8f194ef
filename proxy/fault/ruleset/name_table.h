/* Maps names to small numbers with a hash table that is filled once and then only read. It is
 * internal to proxy/fault, where ruleset_check and plan.c look up thousands of names at once. */
#ifndef SEVER_FAULT_NAME_TABLE_H
#define SEVER_FAULT_NAME_TABLE_H

#include <stddef.h>
#include <stdint.h>

#define NAME_TABLE_NONE UINT32_MAX

struct name_table_entry {
    const char *name; /* NULL if the entry is free */
    uint32_t hash;
    uint32_t value;
};

struct name_table {
    struct name_table_entry *entries;
    uint32_t mask;
};

/* Creates a table for up to `count` names. Returns 0 or -ENOMEM. */
[[nodiscard]]
int name_table_create(struct name_table *table, size_t count);
void name_table_destroy(struct name_table *table); /* Accepts a zeroed table. */

/* Adds the name with its value, and returns NAME_TABLE_NONE. If the name already exists, returns
 * its value and changes nothing. The name must outlive the table. */
uint32_t name_table_add(struct name_table *table, const char *name, uint32_t value);

/* Returns the name's value, or NAME_TABLE_NONE. */
uint32_t name_table_find(const struct name_table *table, const char *name);

#endif
