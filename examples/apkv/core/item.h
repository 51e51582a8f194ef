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
    ITEM_NAME_MAX = 1024, /* of a set's member or a hash's field */
    ITEM_VALUE_MAX = RESP_BULK_MAX,
    ITEM_SHARES_MAX = 4096, /* of a cell that has more, several items tell */
    ITEM_SHARE_BYTES = 40,
    ITEM_BYTES_MAX =
        ITEM_KEY_MAX + ITEM_NAME_MAX + ITEM_VALUE_MAX + 64 + ITEM_SHARES_MAX * ITEM_SHARE_BYTES
};
#define ITEM_STAMP_MAX (UINT64_C(1) << 62) /* in the year 2116 */

enum item_kind {
    ITEM_VALUE,  /* what a key is by itself: a text, a number, or a text and what was added to it */
    ITEM_MEMBER, /* one member of the set of this key: there as its shares tell */
    ITEM_FIELD,  /* one field of the hash of this key: as a value */
    ITEM_KINDS
};

struct share {
    uint64_t replica;
    uint64_t added, taken;           /* counted up and down; of a member: how often it was added */
    uint64_t added_gone, taken_gone; /* how much of that was there when somebody deleted it */
};

struct item {
    enum item_kind kind;
    struct resp_argument key, name; /* name: of a member or field */
    uint64_t stamp;                 /* of the register; 0: nothing is said of it */
    uint64_t writer;
    bool deleted;
    struct resp_argument value;
    const uint8_t *shares; /* encoded, sorted by replica */
    size_t share_count;
};

void item_write(struct bytes *out, const struct item *item);
void share_write(struct bytes *out, const struct share *share);
struct share share_read(const uint8_t *at);

/* Takes one item off the front of length bytes, into which it points: how many bytes it has, 0 when
 * they are none or say what no replica can. */
size_t item_read(const uint8_t *bytes, size_t length, struct item *item);

#endif
