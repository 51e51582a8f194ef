/* Represents one key of a store of strings as a register whose values are the strings that were
 * seen (see key.c). This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_KV_KEY_H
#define SEVER_CHAOS_CHECK_KV_KEY_H

#include "chaos/check/kv/kv.h"
#include "chaos/check/kv/parts.h"

/* `members` lists the key's operations in invocation order, and is not copied. Returns false if the
 * key needs more than memory_bytes. */
bool kv_key_create(struct kv_key *key, const struct kv_history *history, const uint32_t *members,
                   uint32_t count, uint64_t memory_bytes);
void kv_key_free(struct kv_key *key);
/* Relaxes the times of equal appends, so that the operations have a valid order if any assignment
 * of appends to places has one. */
void kv_key_loosen(struct kv_key *key);
/* Fills in the roles and the counterexample, which must be allocated, for a key that is not
 * linearizable. */
void kv_key_blame(struct kv_key *key, const struct check_linearizable_limits *limits,
                  struct kv_registers *registers, struct check_linearizable *result);

/* Returns true if the writer of every place is certain. */
static inline bool kv_key_is_exact(const struct kv_key *key)
{
    return key->prefix_free && !key->alike && !key->guessed;
}

#endif
