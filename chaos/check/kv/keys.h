/* Splits a history of strings by key. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_KEYS_H
#define SEVER_CHAOS_CHECK_KV_KEYS_H

#include "chaos/check/register/register.h"
#include "chaos/history/kv.h"

struct kv_part {
    const char *name;
    uint32_t first, count; /* its range in keys.members, in invocation order */
    uint32_t taking_part;  /* the number of acknowledged operations and unknown changes */
    bool tested;           /* A get could have seen an acknowledged change. */
    /* The next three members describe the key's last check. */
    struct register_result result;
    bool searched;  /* It needed a search through orders. */
    bool alone;     /* It had the whole memory budget. */
    uint64_t taken; /* steps that all checks took */
};
struct kv_keys {
    struct kv_part *parts; /* sorted by name */
    uint32_t count;
    uint32_t *members; /* operation indexes, grouped by key */
    uint64_t bytes;    /* the memory used */
};

/* Returns false and leaves *keys empty if they need more than memory_bytes. */
bool kv_keys_create(struct kv_keys *keys, const struct kv_history *history, uint64_t memory_bytes);
void kv_keys_free(struct kv_keys *keys);

#endif
