/* The table holds the cells, merges their states, and maintains digests for comparing tables.
 *
 * The merge is commutative, associative and idempotent, because it takes a maximum of each part
 * of a cell: of the registers under a total order, and of each number in a share. Tables that
 * have received the same items are therefore equal, whatever the order was.
 *
 * The digests form a Merkle tree. The highest 16 bits of the hash of a cell's key and name
 * select one of 65536 leaves. The digest of a leaf is the sum of its cells' digests, and that of
 * any other node is the sum of its 16 children. Cells that only group members have no state and
 * add nothing.
 *
 * Cells are never removed. A deletion must be remembered as a tombstone, or a replica that
 * missed it would restore the value. */
#ifndef APKV_CORE_TABLE_H
#define APKV_CORE_TABLE_H

#include "examples/apkv/core/item.h"

enum { TABLE_FAN = 16, TABLE_LEVELS = 5, TABLE_LEAVES = 65536, TABLE_BRANCHES = 256 };

struct cell {
    uint64_t hash, digest; /* digest 0: it has no state */
    enum item_kind kind;
    bool live;                         /* there, for clients */
    struct cell *key;                  /* of a member or field: the value cell of its key */
    struct cell *members;              /* of a key: all its members and fields, through `sibling` */
    struct cell *sibling;              /* the next member or field of the same key */
    struct cell *older;                /* all cells of a table, the newest first */
    uint32_t live_members[ITEM_KINDS]; /* of a key, by their kind */
    uint64_t stamp, writer;            /* the register; stamp 0: never written */
    bool deleted;
    uint8_t *value;
    uint32_t value_length, name_length;
    uint64_t value_hash;
    struct share *shares; /* sorted by replica */
    uint32_t share_count;
    uint8_t name[]; /* the key, or the member's or field's own name */
};

/* Whether a client finds a value that was written. */
static inline bool cell_is_written(const struct cell *cell)
{
    return cell->stamp && !cell->deleted && cell->kind != ITEM_MEMBER;
}

struct leaf;

struct table {
    struct leaf *branches[TABLE_BRANCHES]; /* each with as many leaves; NULL while all are empty */
    uint64_t *digests;                     /* of all nodes above the leaves, level by level */
    struct cell *newest;
    size_t cells, keys; /* keys: those that are there, for clients */
    size_t bytes;       /* about what all of it takes */
};

void table_create(struct table *table);
void table_destroy(struct table *table);

/* True when that has changed something. */
bool table_merge(struct table *table, const struct item *item);

/* The value cell of a key; NULL when nothing was ever heard of it. */
struct cell *table_find(const struct table *table, const struct resp_argument *key);
struct cell *table_find_member(const struct table *table, const struct cell *key,
                               enum item_kind kind, const struct resp_argument *name);

/* All that is known of a cell, as one item or more. */
void table_write_cell(const struct cell *cell, struct bytes *out);

/* Of node `index` of a level: 0 is the root, TABLE_LEVELS - 1 the leaves. */
uint64_t table_digest(const struct table *table, unsigned level, uint32_t index);
/* The cells of a leaf with a state, from place *at on, which it moves; NULL: no more. Sorted by
 * hash. */
const struct cell *table_next(const struct table *table, uint32_t leaf, size_t *at);

#endif
