#include "chaos/calibration/model/alias.h"

enum { FIRST_ALIAS = 100000000, ALIAS_COUNT = 900000000 };

int64_t alias_assign(struct aliases *self, int64_t value)
{
    for (uint64_t attempt = 0;; attempt++) {
        uint64_t bits = random_key_fold((uint64_t)value, attempt);
        int64_t alias = FIRST_ALIAS + (int64_t)random_below(bits, ALIAS_COUNT);
        if (*hash_table_at(&self->values, alias, value) == value)
            return alias;
    }
}

int64_t alias_resolve(const struct aliases *self, int64_t number)
{
    return hash_table_get(&self->values, number, 0);
}

void aliases_free(struct aliases *self)
{
    hash_table_free(&self->values);
}
