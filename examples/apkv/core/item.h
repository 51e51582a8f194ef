/* An item holds all or part of the state of one cell. Replicas send and store nothing but items,
 * and table_merge accepts them in any order and any number of times.
 *
 *   item    kind u8, key length u16, name length u16, key, name,
 *           stamp u64, and unless that is 0: writer u64, deleted u8, value length u32, value,
 *           share count u16, shares                                    (little-endian)
 *   share   replica u64, added u64, taken u64, added_gone u64, taken_gone u64
 *
 * A cell has two parts. The register holds the write with the highest timestamp, and ties are
 * broken by the writer and then by the value. For a set member it only records when the member
 * was last added: it has no value and is never deleted, and older versions omit it. The shares
 * hold what each replica has counted. These numbers only grow, so a merge keeps the larger one. */
#ifndef APKV_CORE_ITEM_H
#define APKV_CORE_ITEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "examples/common/bytes.h"
#include "examples/common/resp.h"

enum {
    ITEM_KEY_MAX = 1024,  /* bytes of a key */
    ITEM_NAME_MAX = 1024, /* bytes of a set member or a hash field's name */
    ITEM_VALUE_MAX = RESP_BULK_MAX,
    ITEM_SHARES_MAX = 4096, /* A cell with more shares is split into several items. */
    ITEM_SHARE_BYTES = 40,
    ITEM_BYTES_MAX =
        ITEM_KEY_MAX + ITEM_NAME_MAX + ITEM_VALUE_MAX + 64 + ITEM_SHARES_MAX * ITEM_SHARE_BYTES
};
#define ITEM_STAMP_MAX (UINT64_C(1) << 62) /* Timestamps reach this limit in the year 2116. */

enum item_kind {
    ITEM_VALUE,  /* the key's own value: a string, a counter, or a string plus increments */
    ITEM_MEMBER, /* a set member, whose shares decide whether it is present */
    ITEM_FIELD,  /* a hash field, which behaves like a value */
    ITEM_KINDS
};

struct share {
    uint64_t replica;
    /* These are the sums of increments and decrements. For a set member, `added` counts
     * additions. */
    uint64_t added, taken;
    uint64_t added_gone, taken_gone; /* the parts of those sums that have been deleted */
};

struct item {
    enum item_kind kind;
    struct resp_argument key, name; /* Only members and fields have a name. */
    uint64_t stamp;                 /* the register's timestamp, or 0 if the item has no register */
    uint64_t writer;
    bool deleted;
    struct resp_argument value;
    const uint8_t *shares; /* the encoded shares, sorted by replica */
    size_t share_count;
};

void item_write(struct bytes *out, const struct item *item);
void share_write(struct bytes *out, const struct share *share);
struct share share_read(const uint8_t *at);

/* Decodes the first item, which then points into `bytes`. Returns its size, or 0 if it is truncated
 * or invalid. */
size_t item_read(const uint8_t *bytes, size_t length, struct item *item);

#endif
