/* A server may accept only numbers that fit 32 bits. It then gets an alias of nine digits in place
 * of each value, and everything above the driver still sees the value. This module is pure.
 *
 * No two values share an alias. The aliases are scattered over their whole range, so another number
 * in a response, or a sum of two aliases, passes for a given one only once in 900 million times. */
#ifndef SEVER_CHAOS_CALIBRATION_MODEL_ALIAS_H
#define SEVER_CHAOS_CALIBRATION_MODEL_ALIAS_H

#include "proxy/base/hash_table.h"

struct aliases {              /* It begins zeroed. */
    struct hash_table values; /* This maps each alias to its value. */
};

/* Returns the value's alias, which is the same each time. */
int64_t alias_assign(struct aliases *aliases, int64_t value);
/* Returns the value for which this number stands, or 0. */
int64_t alias_resolve(const struct aliases *aliases, int64_t number);
void aliases_free(struct aliases *aliases);

#endif
