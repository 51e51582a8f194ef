/* Splits a history of strings by key. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_KEYS_H
#define SEVER_CHAOS_CHECK_KV_KEYS_H

#include "chaos/check/register/register.h"
#include "chaos/history/kv.h"

struct kv_part {
    const char *name;
    uint32_t first, count; /* operations, in invocation order: in keys.members */
    uint32_t taking_part;  /* of them: they happened, or may have, and would be seen */
    bool tested;           /* something could have been wrong */
    /* Of its last check: */
    struct register_result result;
    bool searched;  /* orders were tried */
    bool alone;     /* with the memory of all */
    uint64_t taken; /* steps that all checks took */
};
struct kv_keys {
    struct kv_part *parts; /* by name */
    uint32_t count;
    uint32_t *members; /* part by part */
    uint64_t bytes;    /* of all this */
};

/* False: more than memory_bytes would be needed; *keys is empty then. */
bool kv_keys_create(struct kv_keys *keys, const struct kv_history *history, uint64_t memory_bytes);
void kv_keys_free(struct kv_keys *keys);

#endif
