/* Counts how often integers occur. A hash table maps each to its count, which may be negative. */
#ifndef SEVER_CHAOS_HISTORY_TALLY_H
#define SEVER_CHAOS_HISTORY_TALLY_H

#include "proxy/base/hash_table.h"

/* Adds `change` to the count of the value, and returns the new count. */
int64_t tally_add(struct hash_table *tally, int64_t value, int64_t change);
int64_t tally_get(const struct hash_table *tally, int64_t value);

#endif
