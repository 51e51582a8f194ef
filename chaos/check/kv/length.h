/* Finds a get that returned a string that is too short. This explains failures that only many
 * operations show together, such as thousands of appends of the same text. This header is internal
 * to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_LENGTH_H
#define SEVER_CHAOS_CHECK_KV_LENGTH_H

#include "chaos/history/kv.h"

struct kv_shortfall {
    const struct kv_operation *get;
    const struct kv_operation *since; /* a get or a put before it; NULL: the start */
    size_t appends, bytes;            /* called after `since`, and returned before the get */
};

/* The first get of the key that read less than must have been there. False: none was found within
 * a fraction of a second, which says nothing about the key. */
bool kv_length_find(const struct kv_history *history, const char *key, struct kv_shortfall *found);

#endif
