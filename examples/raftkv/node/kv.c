/* The hash table uses separate chaining and FNV-1a, and doubles at a load factor of 1. Rehashing
 * is incremental: each new key moves a few buckets, and a bucket of the old table stays in use
 * until it has been moved.
 *
 * A command is encoded as operation u8, argument count u16, and then length u32 and bytes for
 * each argument. CAS returns 1 if the key had exactly the expected value and was replaced, and 0
 * otherwise, so a missing key never matches. INCR works as in Redis: a missing key counts as 0,
 * values have 64 bits, and overflow is an error.
 *
 * A deleted key must have a different version than before it was created, or a transaction that
 * read it in between would miss the change. Recording deletions by key would need unbounded
 * memory, so they are recorded by hash in a table of fixed size. All nodes must agree on
 * versions, so neither that size nor the hash function may ever change.
 *
 * The first argument of an EXEC holds its watched keys, each as version u64, length u16 and
 * bytes. The second holds its commands. Both are validated before any command runs, so invalid
 * input changes nothing.
 *
 * A snapshot walks the table a few buckets at a time, while commands go on. A key whose version is
 * above the snapshot's index has changed since, and the walk skips it. Instead, the first command
 * that changes or deletes a key ahead of the walk saves the old value (copy on write). The walk
 * goes by groups of keys with the same low bits of their hash, because a key stays in its group
 * when the table grows. */
#include "examples/raftkv/node/kv.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/text.h"

struct item {
    struct item *next;
    uint64_t hash;
    uint64_t version; /* The entry with this index wrote the key last. */
    uint8_t *value;
    size_t value_length;
    size_t key_length;
    uint8_t key[];
};

enum { FIRST_BUCKETS = 64, MOVES_PER_KEY = 2, WATCH_HEAD_BYTES = 10 };

struct kv {
    struct item **buckets;
    size_t bucket_count; /* This is a power of two. */
    struct item **old;   /* The old table has half as many buckets. It is NULL once it is empty. */
    size_t moved;        /* the number of old buckets that have been moved */
    size_t freed;        /* the number of buckets that kv_destroy_some has emptied */
    size_t count;
    uint64_t metadata_hash; /* This is cached, because the key is long. */
    uint64_t index;         /* This entry is being applied. */
    struct {
        kv_save_fn save; /* This is NULL unless a snapshot is being taken. */
        void *context;
        uint64_t index;
        size_t groups, next_group;
    } saving;
    uint64_t deleted[KV_DELETION_SLOTS]; /* Each slot has the index of its last deletion. */
};

struct command {
    enum kv_operation operation;
    size_t count;
    struct resp_argument arguments[RESP_ARGUMENTS_MAX];
};

struct kv *kv_create(void)
{
    struct kv *kv = memory_allocate_zeroed(1, sizeof(*kv));
    kv->bucket_count = FIRST_BUCKETS;
    kv->index = 1;
    kv->buckets = memory_allocate_zeroed(kv->bucket_count, sizeof(*kv->buckets));
    return kv;
}

static void free_item(struct item *item)
{
    free(item->value);
    free(item);
}

static void move_buckets(struct kv *kv, size_t count)
{
    for (; kv->old && count > 0; count--) {
        struct item *item = kv->old[kv->moved++];
        while (item) {
            struct item *next = item->next;
            struct item **link = &kv->buckets[item->hash & (kv->bucket_count - 1)];
            item->next = *link;
            *link = item;
            item = next;
        }
        if (kv->moved < kv->bucket_count / 2)
            continue;
        free(kv->old);
        kv->old = NULL;
    }
}

/* Frees the items of a limited number of buckets. Returns true when all buckets are empty. */
static bool free_buckets(struct kv *kv, size_t count)
{
    move_buckets(kv, count);
    for (; !kv->old && kv->freed < kv->bucket_count && count > 0; kv->freed++, count--) {
        while (kv->buckets[kv->freed]) {
            struct item *item = kv->buckets[kv->freed];
            kv->buckets[kv->freed] = item->next;
            free_item(item);
        }
    }
    return kv->freed == kv->bucket_count;
}

void kv_clear(struct kv *kv)
{
    free_buckets(kv, SIZE_MAX);
    kv->count = kv->freed = 0;
    memset(kv->deleted, 0, sizeof(kv->deleted));
}

bool kv_destroy_some(struct kv *kv, size_t buckets)
{
    if (!free_buckets(kv, buckets))
        return false;
    free(kv->buckets);
    free(kv);
    return true;
}

void kv_destroy(struct kv *kv)
{
    if (kv)
        kv_destroy_some(kv, SIZE_MAX);
}

size_t kv_count(const struct kv *kv)
{
    return kv->count;
}

void kv_set_index(struct kv *kv, uint64_t index)
{
    kv->index = index;
}

static uint64_t hash_of(const struct resp_argument *key)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < key->length; i++)
        hash = (hash ^ key->bytes[i]) * UINT64_C(0x100000001b3);
    return hash ^ (hash >> 32);
}

/* Returns the link to the key's item, or the NULL link where that item would go. */
static struct item **find(struct kv *kv, const struct resp_argument *key, uint64_t hash)
{
    size_t old = hash & (kv->bucket_count / 2 - 1);
    struct item **link =
        kv->old && old >= kv->moved ? &kv->old[old] : &kv->buckets[hash & (kv->bucket_count - 1)];
    for (; *link; link = &(*link)->next) {
        const struct item *item = *link;
        if (item->hash == hash && item->key_length == key->length &&
            (key->length == 0 || memcmp(item->key, key->bytes, key->length) == 0))
            break;
    }
    return link;
}

uint64_t kv_get_version(struct kv *kv, const struct resp_argument *key)
{
    uint64_t hash = hash_of(key);
    const struct item *item = *find(kv, key, hash);
    return item ? item->version : kv->deleted[hash % KV_DELETION_SLOTS];
}

static void grow(struct kv *kv)
{
    assert(!kv->old); /* The keys added since the last growth have moved all old buckets. */
    kv->old = kv->buckets;
    kv->moved = 0;
    kv->bucket_count *= 2;
    kv->buckets = memory_allocate_zeroed(kv->bucket_count, sizeof(*kv->buckets));
}

/* Saves an item, unless it has changed since the snapshot began. Returns the bytes saved. */
static size_t save(const struct kv *kv, const struct item *item)
{
    if (item->version > kv->saving.index)
        return 0;
    kv->saving.save(kv->saving.context,
                    &(struct kv_item){.key = {item->key, item->key_length},
                                      .value = {item->value, item->value_length},
                                      .version = item->version});
    return item->key_length + item->value_length;
}

static void save_before_change(const struct kv *kv, const struct item *item)
{
    if (kv->saving.save && (item->hash & (kv->saving.groups - 1)) >= kv->saving.next_group)
        save(kv, item);
}

static void set_value(const struct kv *kv, struct item *item, const void *bytes, size_t length)
{
    save_before_change(kv, item);
    uint8_t *value = memory_allocate(length ? length : 1);
    if (length)
        memcpy(value, bytes, length);
    free(item->value);
    item->value = value;
    item->value_length = length;
    item->version = kv->index;
}

static void put(struct kv *kv, const struct resp_argument *key, const void *bytes, size_t length)
{
    uint64_t hash = hash_of(key);
    struct item **link = find(kv, key, hash);
    if (!*link) {
        struct item *item = memory_allocate_zeroed(1, sizeof(*item) + key->length);
        item->hash = hash;
        item->version = kv->index;
        item->key_length = key->length;
        if (key->length)
            memcpy(item->key, key->bytes, key->length);
        *link = item;
        kv->count++;
        set_value(kv, item, bytes, length);
        move_buckets(kv, MOVES_PER_KEY);
        if (kv->count > kv->bucket_count)
            grow(kv);
        return;
    }
    set_value(kv, *link, bytes, length);
}

static const uint8_t metadata_name[KV_KEY_MAX + 1] = "metadata";
static const struct resp_argument metadata_key = {metadata_name, sizeof(metadata_name)};

static const struct item *find_metadata(struct kv *kv)
{
    if (!kv->metadata_hash)
        kv->metadata_hash = hash_of(&metadata_key);
    return *find(kv, &metadata_key, kv->metadata_hash);
}

struct resp_argument kv_get_metadata(struct kv *kv)
{
    const struct item *item = find_metadata(kv);
    return item ? (struct resp_argument){item->value, item->value_length}
                : (struct resp_argument){(const uint8_t *)"", 0};
}

void kv_set_metadata(struct kv *kv, const uint8_t *bytes, size_t length)
{
    put(kv, &metadata_key, bytes, length);
}

size_t kv_count_client_keys(struct kv *kv)
{
    return kv->count - (find_metadata(kv) != NULL);
}

static bool drop(struct kv *kv, const struct resp_argument *key)
{
    struct item **link = find(kv, key, hash_of(key));
    struct item *item = *link;
    if (!item)
        return false;
    save_before_change(kv, item);
    *link = item->next;
    kv->deleted[item->hash % KV_DELETION_SLOTS] = kv->index;
    free_item(item);
    kv->count--;
    return true;
}

static bool same_bytes(const struct item *item, const struct resp_argument *value)
{
    return item->value_length == value->length &&
           (value->length == 0 || memcmp(item->value, value->bytes, value->length) == 0);
}

/* Like Redis, this accepts no spaces, no plus sign and no leading zeros. */
static bool parse_integer(const uint8_t *bytes, size_t length, int64_t *value)
{
    char digits[24], again[24];
    if (length == 0 || length >= sizeof(digits))
        return false;
    memcpy(digits, bytes, length);
    digits[length] = '\0';
    char *end;
    long long number = strtoll(digits, &end, 10);
    snprintf(again, sizeof(again), "%lld", number);
    if (*end || strcmp(digits, again) != 0)
        return false;
    *value = number;
    return true;
}

static void increment(struct kv *kv, const struct resp_argument *key, struct bytes *reply)
{
    const struct item *item = *find(kv, key, hash_of(key));
    int64_t value = 0;
    if (item && !parse_integer(item->value, item->value_length, &value)) {
        resp_write_error(reply, "ERR value is not an integer or out of range");
        return;
    }
    if (value == INT64_MAX) {
        resp_write_error(reply, "ERR increment or decrement would overflow");
        return;
    }
    char digits[24];
    int length = snprintf(digits, sizeof(digits), "%" PRId64, value + 1);
    put(kv, key, digits, (size_t)length);
    resp_write_integer(reply, value + 1);
}

static void compare_and_swap(struct kv *kv, const struct resp_argument *arguments,
                             struct bytes *reply)
{
    struct item *item = *find(kv, &arguments[0], hash_of(&arguments[0]));
    bool swap = item && same_bytes(item, &arguments[1]);
    if (swap)
        set_value(kv, item, arguments[2].bytes, arguments[2].length);
    resp_write_integer(reply, swap);
}

/* As in Redis, a missing key counts as "". */
static void append(struct kv *kv, const struct resp_argument *key, const struct resp_argument *more,
                   struct bytes *reply)
{
    struct item *item = *find(kv, key, hash_of(key));
    size_t length = (item ? item->value_length : 0) + more->length;
    if (length > KV_VALUE_MAX) {
        resp_write_error(reply, "ERR string exceeds maximum allowed size (%d bytes)", KV_VALUE_MAX);
        return;
    }
    if (item && more->length) {
        save_before_change(kv, item);
        item->value = memory_resize(item->value, length, 1);
        memcpy(item->value + item->value_length, more->bytes, more->length);
        item->value_length = length;
        item->version = kv->index;
    } else if (!item) {
        put(kv, key, more->bytes, more->length);
    }
    resp_write_integer(reply, (int64_t)length);
}

/* A value of more than `room` bytes gives an error. */
static void get(struct kv *kv, const struct resp_argument *key, size_t room, struct bytes *reply)
{
    const struct item *item = *find(kv, key, hash_of(key));
    if (!item)
        resp_write_null(reply, 2);
    else if (item->value_length <= room)
        resp_write_bulk(reply, item->value, item->value_length);
    else
        resp_write_error(reply, "ERR the reply to EXEC can have at most %d bytes",
                         KV_EXEC_REPLY_MAX);
}

void kv_encode(struct bytes *out, enum kv_operation operation,
               const struct resp_argument *arguments, size_t count)
{
    bytes_append_number(out, operation, 1);
    bytes_append_number(out, count, 2);
    for (size_t i = 0; i < count; i++) {
        bytes_append_number(out, arguments[i].length, 4);
        bytes_append(out, arguments[i].bytes, arguments[i].length);
    }
}

void kv_encode_watch(struct bytes *watches, const struct resp_argument *key, uint64_t version)
{
    assert(key->length <= KV_KEY_MAX);
    bytes_append_number(watches, version, 8);
    bytes_append_number(watches, key->length, 2);
    bytes_append(watches, key->bytes, key->length);
}

size_t kv_decode_watch(const uint8_t *watches, size_t length, struct resp_argument *key,
                       uint64_t *version)
{
    if (length < WATCH_HEAD_BYTES)
        return 0;
    *version = bytes_read_number(watches, 8);
    key->length = bytes_read_number(watches + 8, 2);
    key->bytes = watches + WATCH_HEAD_BYTES;
    return length - WATCH_HEAD_BYTES < key->length ? 0 : WATCH_HEAD_BYTES + key->length;
}

/* Returns the size of the first command, or 0 if it is invalid. */
static size_t decode(const uint8_t *bytes, size_t length, struct command *command)
{
    static const size_t wanted[KV_OPERATION_END] = {[KV_GET] = 1, [KV_SET] = 2,  [KV_INCR] = 1,
                                                    [KV_CAS] = 3, [KV_EXEC] = 2, [KV_APPEND] = 2};
    if (length < 3 || bytes[0] < KV_GET || bytes[0] >= KV_OPERATION_END)
        return 0;
    command->operation = (enum kv_operation)bytes[0];
    size_t count = bytes_read_number(bytes + 1, 2);
    if (count == 0 || count > RESP_ARGUMENTS_MAX ||
        (command->operation != KV_DEL && count != wanted[command->operation]))
        return 0;
    size_t at = 3;
    memset(command->arguments, 0, 3 * sizeof(command->arguments[0]));
    for (command->count = 0; command->count < count; command->count++) {
        if (length - at < 4)
            return 0;
        size_t size = bytes_read_number(bytes + at, 4);
        at += 4;
        if (length - at < size)
            return 0;
        command->arguments[command->count] =
            (struct resp_argument){.bytes = bytes + at, .length = size};
        at += size;
    }
    return at;
}

/* Returns the number of commands in an EXEC, or -1 if any is invalid. */
static int count_commands(const struct resp_argument *commands)
{
    struct command command;
    int count = 0;
    for (size_t at = 0; at < commands->length; count++) {
        size_t size = decode(commands->bytes + at, commands->length - at, &command);
        if (size == 0 || command.operation == KV_EXEC || count == RESP_ARGUMENTS_MAX)
            return -1;
        at += size;
    }
    return count;
}

/* Returns false if the watched keys are invalid. */
static bool compare_versions(struct kv *kv, const struct resp_argument *watches, bool *changed)
{
    *changed = false;
    for (size_t at = 0; at < watches->length;) {
        struct resp_argument key;
        uint64_t version;
        size_t size = kv_decode_watch(watches->bytes + at, watches->length - at, &key, &version);
        if (size == 0)
            return false;
        *changed = *changed || kv_get_version(kv, &key) != version;
        at += size;
    }
    return true;
}

/* Runs any command but EXEC. `room` limits the value of a GET. */
static void run(struct kv *kv, const struct command *command, size_t room, struct bytes *reply)
{
    const struct resp_argument *arguments = command->arguments;
    int64_t dropped = 0;
    switch (command->operation) {
    case KV_GET:
        get(kv, &arguments[0], room, reply);
        break;
    case KV_SET:
        put(kv, &arguments[0], arguments[1].bytes, arguments[1].length);
        resp_write_simple(reply, "OK");
        break;
    case KV_DEL:
        for (size_t i = 0; i < command->count; i++)
            dropped += drop(kv, &arguments[i]);
        resp_write_integer(reply, dropped);
        break;
    case KV_INCR:
        increment(kv, &arguments[0], reply);
        break;
    case KV_CAS:
        compare_and_swap(kv, arguments, reply);
        break;
    case KV_APPEND:
        append(kv, &arguments[0], &arguments[1], reply);
        break;
    case KV_EXEC:
    case KV_OPERATION_END:
        break;
    }
}

static void run_all(struct kv *kv, const struct resp_argument *commands, struct bytes *reply)
{
    struct command command;
    size_t end = bytes_length(reply) + KV_EXEC_REPLY_MAX;
    for (size_t at = 0; at < commands->length;) {
        size_t length = bytes_length(reply);
        at += decode(commands->bytes + at, commands->length - at, &command);
        run(kv, &command, length < end ? end - length : 0, reply);
    }
}

/* Returns false if the arguments are invalid. */
static bool execute(struct kv *kv, const struct resp_argument *arguments, struct bytes *reply)
{
    bool changed;
    int count = count_commands(&arguments[1]);
    if (count < 0 || !compare_versions(kv, &arguments[0], &changed))
        return false;
    if (changed) {
        resp_write_null_array(reply);
        return true;
    }
    resp_write_array(reply, (size_t)count);
    run_all(kv, &arguments[1], reply);
    return true;
}

bool kv_apply(struct kv *kv, const uint8_t *command, size_t length, struct bytes *reply)
{
    struct command decoded;
    size_t size = decode(command, length, &decoded);
    bool known = size > 0 && size == length;
    if (known && decoded.operation == KV_EXEC)
        known = execute(kv, decoded.arguments, reply);
    else if (known)
        run(kv, &decoded, SIZE_MAX, reply);
    if (!known)
        resp_write_error(reply, "ERR the log holds a command that this version doesn't know");
    return known;
}

/* ---------------------------------------------------------------------------- snapshots --- */

void kv_begin_saving(struct kv *kv, uint64_t index, kv_save_fn save_item, void *context)
{
    kv->saving.save = save_item;
    kv->saving.context = context;
    kv->saving.index = index;
    kv->saving.groups = kv->bucket_count / 2; /* A group then covers whole buckets of `old` too. */
    kv->saving.next_group = 0;
}

/* Returns the cost of saving a bucket, in bytes. An empty one takes some time as well. */
static size_t save_bucket(const struct kv *kv, const struct item *item)
{
    size_t cost = sizeof(item);
    for (; item; item = item->next)
        cost += sizeof(*item) + save(kv, item);
    return cost;
}

bool kv_save_more(struct kv *kv, size_t bytes)
{
    size_t groups = kv->saving.groups;
    for (size_t cost = 0; cost < bytes && kv->saving.next_group < groups; kv->saving.next_group++) {
        for (size_t i = kv->saving.next_group; i < kv->bucket_count; i += groups) {
            cost += save_bucket(kv, kv->buckets[i]);
            if (kv->old && i >= kv->moved && i < kv->bucket_count / 2)
                cost += save_bucket(kv, kv->old[i]);
        }
    }
    return kv->saving.next_group == groups;
}

void kv_end_saving(struct kv *kv)
{
    kv->saving.save = NULL;
}

bool kv_restore(struct kv *kv, const struct kv_item *item)
{
    size_t count = kv->count;
    kv->index = item->version;
    put(kv, &item->key, item->value.bytes, item->value.length);
    return kv->count > count;
}

uint64_t *kv_deletions(struct kv *kv)
{
    return kv->deleted;
}

static uint64_t digest_chain(const struct item *item)
{
    uint64_t digest = 0;
    for (; item; item = item->next) {
        const struct resp_argument value = {item->value, item->value_length};
        digest += random_draw(item->hash, item->version, (uint32_t)hash_of(&value));
    }
    return digest;
}

uint64_t kv_digest(const struct kv *kv)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < kv->bucket_count; i++)
        digest += digest_chain(kv->buckets[i]);
    for (size_t i = kv->moved; kv->old && i < kv->bucket_count / 2; i++)
        digest += digest_chain(kv->old[i]);
    /* The slots are usually all 0, which memcmp finds out much faster. */
    if (!kv->deleted[0] &&
        memcmp(kv->deleted, kv->deleted + 1, sizeof(kv->deleted) - sizeof(kv->deleted[0])) == 0)
        return digest;
    for (size_t slot = 0; slot < KV_DELETION_SLOTS; slot++)
        digest += kv->deleted[slot] ? random_draw(slot, kv->deleted[slot], 0) : 0;
    return digest;
}
