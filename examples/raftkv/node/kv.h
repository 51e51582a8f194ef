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
    /* Bytes of an EXEC's reply: four of the greatest values fit. A GET that would pass it fails. */
    KV_EXEC_REPLY_MAX = 4 * KV_VALUE_MAX + (64 << 10)
};

/* The numbers are in logs: new ones come last. */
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
/* The log index of what is applied from now on. It becomes the version of the keys that this
 * writes. 1 until it is told. */
void kv_set_index(struct kv *kv, uint64_t index);
/* Changes with every change of key, never back, and is the same on every node that has applied the
 * same entries: the log index that wrote the key last. For a key that isn't there, one that has
 * deleted it or another one, 0 before the first; so this can change while the key does not. */
uint64_t kv_get_version(struct kv *kv, const struct resp_argument *key);

/* Appends a command: operation and arguments (GET key; SET key value; DEL key...; INCR key; CAS key
 * expected new; APPEND key value). The caller has checked their number and sizes. */
void kv_encode(struct bytes *out, enum kv_operation operation,
               const struct resp_argument *arguments, size_t count);

/* KV_EXEC has two arguments, both of which may be empty: watched keys, as kv_encode_watch appends
 * them, and up to RESP_ARGUMENTS_MAX other commands, as kv_encode does. When a watched key has
 * another version than the one given, nothing is done and the reply is a null array. Otherwise all
 * commands are run, and the reply is the array of theirs: one that fails, as INCR of a text, has
 * its error there, and the others are done. */
void kv_encode_watch(struct bytes *watches, const struct resp_argument *key, uint64_t version);
/* The first watched key in length bytes, and how many of them it takes; 0: there is none. */
size_t kv_decode_watch(const uint8_t *watches, size_t length, struct resp_argument *key,
                       uint64_t *version);

/* Runs an encoded command and appends its reply as RESP 2. False, with an error reply, when the
 * bytes are no command: nothing has changed then. */
bool kv_apply(struct kv *kv, const uint8_t *command, size_t length, struct bytes *reply);

#endif
