/* Finds a get that returned a string that is too short. This explains failures that only many
 * operations show together, such as thousands of appends of the same text. This header is internal
 * to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_LENGTH_H
#define SEVER_CHAOS_CHECK_KV_LENGTH_H

#include "chaos/history/kv.h"

struct kv_shortfall {
    const struct kv_operation *get;
    const struct kv_operation *since; /* an earlier get or put, or NULL for the start */
    size_t appends, bytes;            /* totals of the appends between `since` and the get */
};

/* Finds the key's first get whose string is too short. Returns false if it finds none within a
 * fraction of a second, which does not prove the key correct. */
bool kv_length_find(const struct kv_history *history, const char *key, struct kv_shortfall *found);

#endif
