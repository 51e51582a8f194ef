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
    uint64_t hash, digest; /* The digest is 0 if the cell has no state. */
    enum item_kind kind;
    bool live;                         /* whether clients can see it */
    struct cell *key;                  /* For a member or field, this is its key's cell. */
    struct cell *members;              /* a key's members and fields, linked by `sibling` */
    struct cell *sibling;              /* the next member or field of the same key */
    struct cell *older;                /* the next cell in the table's newest-first list */
    uint32_t live_members[ITEM_KINDS]; /* a key's number of live members of each kind */
    uint64_t stamp, writer;            /* The stamp is 0 if the register was never written. */
    bool deleted;
    uint8_t *value;
    uint32_t value_length, name_length;
    uint64_t value_hash;
    struct share *shares; /* sorted by replica */
    uint32_t share_count;
    uint8_t name[]; /* the key, or the member's or field's own name */
};

/* Returns whether the register holds a value that clients can see. */
static inline bool cell_is_written(const struct cell *cell)
{
    return cell->stamp && !cell->deleted && cell->kind != ITEM_MEMBER;
}

struct leaf;

struct table {
    /* equal-sized arrays of leaves, allocated on first use */
    struct leaf *branches[TABLE_BRANCHES];
    uint64_t *digests; /* the digests of the inner nodes, level by level */
    struct cell *newest;
    size_t cells, keys; /* `keys` counts only those that clients can see. */
    size_t bytes;       /* the approximate memory use */
};

void table_create(struct table *table);
void table_destroy(struct table *table);

/* Returns true if the merge changed the table. */
bool table_merge(struct table *table, const struct item *item);

/* Returns the value cell of a key, or NULL if the key has never been seen. */
struct cell *table_find(const struct table *table, const struct resp_argument *key);
struct cell *table_find_member(const struct table *table, const struct cell *key,
                               enum item_kind kind, const struct resp_argument *name);

/* Appends the cell's whole state as one or more items. */
void table_write_cell(const struct cell *cell, struct bytes *out);

/* Returns the digest of a tree node. Level 0 is the root, and TABLE_LEVELS - 1 has the leaves. */
uint64_t table_digest(const struct table *table, unsigned level, uint32_t index);
/* Returns the leaf's next cell that has a state, in hash order, and advances *at. Returns NULL at
 * the end. */
const struct cell *table_next(const struct table *table, uint32_t leaf, size_t *at);

#endif
