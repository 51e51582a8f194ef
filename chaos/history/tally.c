#include "chaos/history/tally.h"

int64_t tally_add(struct hash_table *tally, int64_t value, int64_t change)
{
    return *hash_table_at(tally, value, 0) += change;
}

int64_t tally_get(const struct hash_table *tally, int64_t value)
{
    return hash_table_get(tally, value, 0);
}
