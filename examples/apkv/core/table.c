/* Implements the table of cells and its tree of digests. */
#include "examples/apkv/core/table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/random.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

enum {
    LEAF_SHIFT = 48,
    LEAF_FIRST = 2, /* the initial capacity of a leaf, in cells */
    LEAF_LEVEL = TABLE_LEVELS - 1,
    BRANCH_LEAVES = TABLE_LEAVES / TABLE_BRANCHES,
    CELL_OVERHEAD = 32
};

struct slot {
    uint64_t hash;
    struct cell *cell;
};

struct leaf {
    struct slot *slots; /* sorted by hash */
    uint32_t count, capacity;
    uint64_t digest;
};

/* These are the offsets of the levels in `digests`. Leaves store their own digests. */
static const uint32_t level_start[TABLE_LEVELS] = {0, 1, 17, 273, 4369};

static struct leaf *make_leaf(struct table *table, uint64_t number)
{
    struct leaf **leaves = &table->branches[number / BRANCH_LEAVES];
    if (!*leaves)
        *leaves = memory_allocate_zeroed(BRANCH_LEAVES, sizeof(**leaves));
    return &(*leaves)[number % BRANCH_LEAVES];
}

void table_create(struct table *table)
{
    memset(table, 0, sizeof(*table));
    table->digests = memory_allocate_zeroed(level_start[LEAF_LEVEL], sizeof(uint64_t));
}

void table_destroy(struct table *table)
{
    for (struct cell *cell = table->newest, *older; cell; cell = older) {
        older = cell->older;
        struct leaf *leaf = make_leaf(table, cell->hash >> LEAF_SHIFT);
        if (--leaf->count == 0)
            free(leaf->slots);
        free(cell->value);
        free(cell->shares);
        free(cell);
    }
    for (unsigned branch = 0; branch < TABLE_BRANCHES; branch++)
        free(table->branches[branch]);
    free(table->digests);
    memset(table, 0, sizeof(*table));
}

/* ------------------------------------------------------------------------------- finding --- */

static uint64_t hash_bytes(uint64_t key, const uint8_t *bytes, size_t length)
{
    key = random_key_fold(key, length);
    for (; length >= 8; bytes += 8, length -= 8)
        key = random_key_fold(key, bytes_read_number(bytes, 8));
    return length ? random_key_fold(key, bytes_read_number(bytes, (unsigned)length)) : key;
}

static uint64_t hash_name(const struct cell *key, enum item_kind kind,
                          const struct resp_argument *name)
{
    return hash_bytes(key ? random_key_fold(key->hash, kind) : 0, name->bytes, name->length);
}

static const struct leaf *get_leaf(const struct table *table, uint64_t number)
{
    static const struct leaf empty;
    const struct leaf *leaves = table->branches[number / BRANCH_LEAVES];
    return leaves ? &leaves[number % BRANCH_LEAVES] : &empty;
}

/* Returns the index of the first slot whose hash is at least `hash`. */
static uint32_t search_leaf(const struct leaf *leaf, uint64_t hash)
{
    return SORTED_SEARCH(at, 0, leaf->count, leaf->slots[at].hash < hash);
}

static struct cell *find(const struct table *table, const struct cell *key, enum item_kind kind,
                         const struct resp_argument *name, uint64_t hash)
{
    const struct leaf *leaf = get_leaf(table, hash >> LEAF_SHIFT);
    for (uint32_t i = search_leaf(leaf, hash); i < leaf->count && leaf->slots[i].hash == hash;
         i++) {
        struct cell *cell = leaf->slots[i].cell;
        if (cell->key == key && cell->kind == kind && cell->name_length == name->length &&
            (name->length == 0 || memcmp(cell->name, name->bytes, name->length) == 0))
            return cell;
    }
    return NULL;
}

struct cell *table_find(const struct table *table, const struct resp_argument *key)
{
    return find(table, NULL, ITEM_VALUE, key, hash_name(NULL, ITEM_VALUE, key));
}

struct cell *table_find_member(const struct table *table, const struct cell *key,
                               enum item_kind kind, const struct resp_argument *name)
{
    return find(table, key, kind, name, hash_name(key, kind, name));
}

static void insert(struct table *table, struct cell *cell)
{
    struct leaf *leaf = make_leaf(table, cell->hash >> LEAF_SHIFT);
    if (leaf->count == leaf->capacity) {
        leaf->capacity = leaf->capacity ? 2 * leaf->capacity : LEAF_FIRST;
        leaf->slots = memory_resize(leaf->slots, leaf->capacity, sizeof(*leaf->slots));
    }
    uint32_t at = search_leaf(leaf, cell->hash);
    memmove(&leaf->slots[at + 1], &leaf->slots[at], (leaf->count - at) * sizeof(*leaf->slots));
    leaf->slots[at] = (struct slot){cell->hash, cell};
    leaf->count++;
}

static struct cell *find_or_make(struct table *table, struct cell *key, enum item_kind kind,
                                 const struct resp_argument *name)
{
    uint64_t hash = hash_name(key, kind, name);
    struct cell *cell = find(table, key, kind, name, hash);
    if (cell)
        return cell;
    cell = memory_allocate_zeroed(1, sizeof(*cell) + name->length);
    cell->hash = hash;
    cell->kind = kind;
    cell->key = key;
    cell->name_length = (uint32_t)name->length;
    if (name->length)
        memcpy(cell->name, name->bytes, name->length);
    if (key) {
        cell->sibling = key->members;
        key->members = cell;
    }
    cell->older = table->newest;
    table->newest = cell;
    table->cells++;
    table->bytes += sizeof(*cell) + name->length + CELL_OVERHEAD;
    insert(table, cell);
    return cell;
}

/* ------------------------------------------------------------------------------- merging --- */

static int compare_values(const struct cell *cell, const struct item *item)
{
    size_t shorter =
        cell->value_length < item->value.length ? cell->value_length : item->value.length;
    int order = shorter ? memcmp(item->value.bytes, cell->value, shorter) : 0;
    if (order)
        return order;
    return COMPARE(item->value.length, cell->value_length);
}

/* If a clock stops or goes back, two writes of one replica can have the same timestamp. Their
 * values then break the tie, so that the order of arrival does not matter. */
static bool is_newer(const struct cell *cell, const struct item *item)
{
    if (item->stamp != cell->stamp)
        return item->stamp > cell->stamp;
    if (item->writer != cell->writer)
        return item->writer > cell->writer;
    if (item->deleted != cell->deleted)
        return item->deleted;
    return compare_values(cell, item) > 0;
}

static bool merge_register(struct table *table, struct cell *cell, const struct item *item)
{
    if (item->stamp == 0 || !is_newer(cell, item))
        return false;
    size_t length = item->value.length;
    uint8_t *value = length ? memory_copy(item->value.bytes, length, 1) : NULL;
    free(cell->value);
    table->bytes += length;
    table->bytes -= cell->value_length;
    cell->value = value;
    cell->value_length = (uint32_t)length;
    cell->value_hash = hash_bytes(item->deleted, value, length);
    cell->stamp = item->stamp;
    cell->writer = item->writer;
    cell->deleted = item->deleted;
    return true;
}

static bool raise_to(uint64_t *number, uint64_t other)
{
    if (other <= *number)
        return false;
    *number = other;
    return true;
}

static struct share *find_or_make_share(struct table *table, struct cell *cell, uint64_t replica,
                                        uint32_t *at)
{
    while (*at < cell->share_count && cell->shares[*at].replica < replica)
        ++*at;
    if (*at == cell->share_count || cell->shares[*at].replica != replica) {
        cell->shares = memory_resize(cell->shares, cell->share_count + 1, sizeof(*cell->shares));
        memmove(&cell->shares[*at + 1], &cell->shares[*at],
                (cell->share_count - *at) * sizeof(*cell->shares));
        cell->shares[*at] = (struct share){.replica = replica};
        cell->share_count++;
        table->bytes += sizeof(*cell->shares);
    }
    return &cell->shares[*at];
}

static bool merge_shares(struct table *table, struct cell *cell, const struct item *item)
{
    bool changed = false;
    uint32_t at = 0;
    for (size_t i = 0; i < item->share_count; i++) {
        struct share other = share_read(item->shares + i * ITEM_SHARE_BYTES);
        struct share *own = find_or_make_share(table, cell, other.replica, &at);
        changed |= raise_to(&own->added, other.added);
        changed |= raise_to(&own->taken, other.taken);
        changed |= raise_to(&own->added_gone, other.added_gone);
        changed |= raise_to(&own->taken_gone, other.taken_gone);
    }
    return changed;
}

/* ------------------------------------------------------------------------------- digests --- */

static uint64_t digest_of(const struct cell *cell)
{
    uint64_t digest = random_key_fold(cell->hash, cell->stamp);
    if (cell->stamp)
        digest = random_key_fold(random_key_fold(digest, cell->writer), cell->value_hash);
    for (uint32_t i = 0; i < cell->share_count; i++) {
        const struct share *share = &cell->shares[i];
        digest = random_key_fold(digest, share->replica);
        digest = random_key_fold(digest, share->added);
        digest = random_key_fold(digest, share->taken);
        digest = random_key_fold(digest, share->added_gone);
        digest = random_key_fold(digest, share->taken_gone);
    }
    return digest ? digest : 1;
}

static void update_digests(struct table *table, struct cell *cell)
{
    uint64_t digest = digest_of(cell), change = digest - cell->digest;
    uint64_t node = cell->hash >> LEAF_SHIFT;
    make_leaf(table, node)->digest += change;
    for (unsigned level = LEAF_LEVEL; level-- > 0;) {
        node /= TABLE_FAN;
        table->digests[level_start[level] + node] += change;
    }
    cell->digest = digest;
}

static bool is_live(const struct cell *cell)
{
    if (cell_is_written(cell))
        return true;
    for (uint32_t i = 0; i < cell->share_count; i++)
        if (cell->shares[i].added > cell->shares[i].added_gone ||
            cell->shares[i].taken > cell->shares[i].taken_gone)
            return true;
    return false;
}

static bool key_is_there(const struct cell *key)
{
    return key->live || key->live_members[ITEM_MEMBER] || key->live_members[ITEM_FIELD];
}

static void update_live(struct table *table, struct cell *cell)
{
    struct cell *key = cell->key ? cell->key : cell;
    bool live = is_live(cell), was_there = key_is_there(key);
    if (cell->key && live != cell->live)
        key->live_members[cell->kind] += live ? 1u : UINT32_MAX;
    cell->live = live;
    bool is_there = key_is_there(key);
    table->keys += is_there && !was_there;
    table->keys -= was_there && !is_there;
}

bool table_merge(struct table *table, const struct item *item)
{
    struct cell *cell = find_or_make(table, NULL, ITEM_VALUE, &item->key);
    if (item->kind != ITEM_VALUE)
        cell = find_or_make(table, cell, item->kind, &item->name);
    bool written = merge_register(table, cell, item);
    bool counted = merge_shares(table, cell, item);
    if (!written && !counted)
        return false;
    update_digests(table, cell);
    update_live(table, cell);
    return true;
}

/* -------------------------------------------------------------------------------- reading --- */

void table_write_cell(const struct cell *cell, struct bytes *out)
{
    const struct cell *key = cell->key ? cell->key : cell;
    struct bytes shares = {0};
    struct item item = {
        .kind = cell->kind,
        .key = {key->name, key->name_length},
        .name = {cell->name, cell->key ? cell->name_length : 0},
        .stamp = cell->stamp,
        .writer = cell->writer,
        .deleted = cell->deleted,
        .value = {cell->value, cell->value_length},
    };
    uint32_t at = 0;
    do {
        uint32_t end =
            cell->share_count - at > ITEM_SHARES_MAX ? at + ITEM_SHARES_MAX : cell->share_count;
        item.share_count = end - at;
        for (; at < end; at++)
            share_write(&shares, &cell->shares[at]);
        item.shares = bytes_get(&shares);
        item_write(out, &item);
        bytes_consume(&shares, bytes_length(&shares));
        item.stamp = 0;
    } while (at < cell->share_count);
    bytes_free(&shares);
}

uint64_t table_digest(const struct table *table, unsigned level, uint32_t index)
{
    assert(level < TABLE_LEVELS && index < 1u << (4 * level));
    return level == LEAF_LEVEL ? get_leaf(table, index)->digest
                               : table->digests[level_start[level] + index];
}

const struct cell *table_next(const struct table *table, uint32_t leaf, size_t *at)
{
    const struct leaf *found = get_leaf(table, leaf);
    while (*at < found->count) {
        const struct cell *cell = found->slots[(*at)++].cell;
        if (cell->digest)
            return cell;
    }
    return NULL;
}
