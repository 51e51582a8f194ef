/* This is the replicated state machine, a hash table of keys and values. It is deterministic:
 * the same commands in the same order give the same state and the same replies on every node. */
#ifndef RAFTKV_NODE_KV_H
#define RAFTKV_NODE_KV_H

#include <stdbool.h>

#include "examples/common/bytes.h"
#include "examples/common/resp.h"

enum {
    KV_KEY_MAX = 1024,
    KV_VALUE_MAX = RESP_BULK_MAX,
    /* The reply to an EXEC can hold four of the largest values. A GET that does not fit fails. */
    KV_EXEC_REPLY_MAX = 4 * KV_VALUE_MAX + (64 << 10),
    KV_DELETION_SLOTS = 4096
};

/* These numbers are stored in logs, so new ones must come last. */
enum kv_operation {
    KV_GET = 1,
    KV_SET,
    KV_DEL,
    KV_INCR,
    KV_CAS,
    KV_EXEC,
    KV_APPEND,
    KV_OPERATION_END
};

struct kv;

struct kv *kv_create(void);
void kv_destroy(struct kv *kv);
void kv_clear(struct kv *kv);
size_t kv_count(const struct kv *kv);
/* Sets the log index of the next commands, which becomes the version of the keys that they write.
 * It is 1 at first. */
void kv_set_index(struct kv *kv, uint64_t index);
/* Returns the index of the entry that last wrote the key. For a missing key, it returns that of the
 * last deletion of any key in the same slot, or 0. A version increases with every change, and is
 * the same on all nodes that have applied the same entries. */
uint64_t kv_get_version(struct kv *kv, const struct resp_argument *key);

/* The metadata is one value that no client can reach, and that is empty at first. It is stored
 * under a key that is longer than KV_KEY_MAX, so that every version can read the snapshots. */
struct resp_argument kv_get_metadata(struct kv *kv);
void kv_set_metadata(struct kv *kv, const uint8_t *bytes, size_t length);
/* Works like kv_count, but leaves the metadata out. */
size_t kv_count_client_keys(struct kv *kv);

/* Appends a command (GET key, SET key value, DEL key..., INCR key, CAS key expected new, or APPEND
 * key value). The caller has checked the number and the sizes of the arguments. */
void kv_encode(struct bytes *out, enum kv_operation operation,
               const struct resp_argument *arguments, size_t count);

/* KV_EXEC has two arguments, which may be empty: the watched keys from kv_encode_watch, and up to
 * RESP_ARGUMENTS_MAX other commands from kv_encode. If a watched key has another version, nothing
 * happens and the reply is a null array. Otherwise all commands run, even if some fail, and the
 * reply is the array of their replies. */
void kv_encode_watch(struct bytes *watches, const struct resp_argument *key, uint64_t version);
/* Decodes the first watched key. Returns its encoded size, or 0 if it is truncated. */
size_t kv_decode_watch(const uint8_t *watches, size_t length, struct resp_argument *key,
                       uint64_t *version);

/* Runs an encoded command and appends its reply in RESP2. If the command is invalid, this changes
 * nothing, appends an error and returns false. */
bool kv_apply(struct kv *kv, const uint8_t *command, size_t length, struct bytes *reply);

/* ---------------------------------------------------------------------------- snapshots --- */

struct kv_item {
    struct resp_argument key, value;
    uint64_t version;
};

typedef void (*kv_save_fn)(void *context, const struct kv_item *item);

/* Begins to pass each key to `save` exactly once, as it is now. `index` is that of the last applied
 * entry. Later commands may be applied meanwhile, and they can call `save` too. */
void kv_begin_saving(struct kv *kv, uint64_t index, kv_save_fn save, void *context);
/* Saves roughly `bytes` of keys and values. Returns true when all have been saved. */
bool kv_save_more(struct kv *kv, size_t bytes);
/* Stops saving, whether or not it has begun or finished. */
void kv_end_saving(struct kv *kv);
/* Adds a saved key. Returns false if it exists already. */
bool kv_restore(struct kv *kv, const struct kv_item *item);
/* Returns the KV_DELETION_SLOTS versions of missing keys, to be saved or restored. */
uint64_t *kv_deletions(struct kv *kv);
/* Frees a limited number of buckets. Returns true when all of `kv` is freed. Until then, `kv` may
 * only be passed to this function and to kv_destroy. */
bool kv_destroy_some(struct kv *kv, size_t buckets);
/* Returns a hash of the whole state, which does not depend on the layout of the table. */
uint64_t kv_digest(const struct kv *kv);

#endif
