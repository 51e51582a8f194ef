/* Tests that the merge is commutative, associative and idempotent. */
#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "examples/apkv/core/table.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum { ITEMS = 24, TRIALS = 300 };

typedef bool (*merge_fn)(struct table *table, const struct item *item);

/* Draws keys, replicas and numbers from small ranges, so that ties and conflicts are common. */
static void draw_item(struct random_stream *random, struct bytes *out)
{
    static const char *const names[] = {"a", "b"};
    struct bytes shares = {0};
    const char *key = names[random_next(random) % 2], *name = names[random_next(random) % 2];
    const char *value = names[random_next(random) % 2];
    struct item item = {.kind = (enum item_kind)(random_next(random) % ITEM_KINDS),
                        .key = {(const uint8_t *)key, 1},
                        .name = {(const uint8_t *)name, 1}};
    if (item.kind == ITEM_VALUE)
        item.name.length = 0;
    if (random_next(random) % 2) {
        item.stamp = 1 + random_next(random) % 3;
        item.writer = 1 + random_next(random) % 2;
    }
    if (item.kind != ITEM_MEMBER && item.stamp) {
        item.deleted = random_next(random) % 3 == 0;
        item.value = (struct resp_argument){(const uint8_t *)value, !item.deleted};
    }
    for (uint64_t replica = 1; replica <= 3; replica++) {
        if (item.stamp && random_next(random) % 2)
            continue;
        struct share share = {.replica = replica, .added = 1 + random_next(random) % 3};
        share.added_gone = random_next(random) % (share.added + 1);
        if (item.kind != ITEM_MEMBER)
            share.taken = random_next(random) % 3;
        share_write(&shares, &share);
        item.share_count++;
    }
    item.shares = bytes_get(&shares);
    item_write(out, &item);
    bytes_free(&shares);
}

/* Creates a table and merges the items in this order. */
static void fill(struct table *table, merge_fn merge, struct bytes *const items[], size_t count)
{
    struct item item;
    table_create(table);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(item_read(bytes_get(items[i]), bytes_length(items[i]), &item),
                         bytes_length(items[i]));
        merge(table, &item);
    }
}

static void copy_all(struct table *to, merge_fn merge, const struct table *from)
{
    struct bytes all = {0};
    struct item item;
    for (const struct cell *cell = from->newest; cell; cell = cell->older)
        if (cell->digest)
            table_write_cell(cell, &all);
    for (size_t at = 0; at < bytes_length(&all);) {
        at += item_read(bytes_get(&all) + at, bytes_length(&all) - at, &item);
        merge(to, &item);
    }
    bytes_free(&all);
}

static uint64_t root(const struct table *table)
{
    return table_digest(table, 0, 0);
}

/* Merges the same items in order, in another order with duplicates, and as two halves. Returns
 * whether the results are equal. */
static bool laws_hold(merge_fn merge, uint64_t seed)
{
    struct random_stream random = {.key = seed};
    struct bytes items[ITEMS] = {{0}}, *order[2 * ITEMS];
    struct table straight, mixed, left, right;
    for (size_t i = 0; i < ITEMS; i++) {
        draw_item(&random, &items[i]);
        order[i] = order[ITEMS + i] = &items[i];
    }
    fill(&straight, merge, order, ITEMS);
    fill(&left, merge, order, ITEMS / 2);
    fill(&right, merge, order + ITEMS / 2, ITEMS / 2);
    copy_all(&left, merge, &right);
    copy_all(&right, merge, &left);
    for (size_t i = 2 * ITEMS - 1; i > 0; i--) {
        size_t other = random_next(&random) % (i + 1);
        struct bytes *item = order[i];
        order[i] = order[other];
        order[other] = item;
    }
    fill(&mixed, merge, order, 2 * ITEMS);
    bool hold = root(&straight) == root(&mixed) && root(&straight) == root(&left) &&
                root(&left) == root(&right) && straight.keys == mixed.keys;
    table_destroy(&straight);
    table_destroy(&mixed);
    table_destroy(&left);
    table_destroy(&right);
    for (size_t i = 0; i < ITEMS; i++)
        bytes_free(&items[i]);
    return hold;
}

static void merging_ignores_order_and_duplicates(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= TRIALS; seed++)
        if (!laws_hold(table_merge, seed))
            fail_msg("seed %llu", (unsigned long long)seed);
}

/* This function and the next are plausible but wrong merges. */
static bool last_arrival_wins(struct table *table, const struct item *item)
{
    static uint64_t arrivals = 1000;
    struct item changed = *item;
    changed.stamp = item->stamp ? ++arrivals : 0;
    return table_merge(table, &changed);
}

static bool counters_are_added(struct table *table, const struct item *item)
{
    struct bytes shares = {0};
    struct item changed = *item;
    const struct cell *cell = table_find(table, &item->key);
    if (cell && item->kind != ITEM_VALUE)
        cell = table_find_member(table, cell, item->kind, &item->name);
    for (size_t i = 0; i < item->share_count; i++) {
        struct share share = share_read(item->shares + i * ITEM_SHARE_BYTES);
        for (uint32_t own = 0; cell && own < cell->share_count; own++)
            if (cell->shares[own].replica == share.replica)
                share.added += cell->shares[own].added;
        share_write(&shares, &share);
    }
    changed.shares = bytes_get(&shares);
    bool result = table_merge(table, &changed);
    bytes_free(&shares);
    return result;
}

static void a_broken_merge_is_found(void **state)
{
    (void)state;
    assert_false(laws_hold(last_arrival_wins, 1));
    assert_false(laws_hold(counters_are_added, 1));
}

static void each_digest_is_the_sum_of_its_children(void **state)
{
    (void)state;
    struct table table;
    table_create(&table);
    for (unsigned i = 0; i < 5000; i++) {
        char key[16];
        int length = snprintf(key, sizeof(key), "key%u", i % 4000);
        struct item item = {.key = {(const uint8_t *)key, (size_t)length},
                            .stamp = 1 + i,
                            .writer = 1,
                            .value = {(const uint8_t *)key, 3}};
        assert_true(table_merge(&table, &item));
    }
    assert_int_equal(table.keys, 4000);
    for (unsigned level = 0; level + 1 < TABLE_LEVELS; level++) {
        for (uint32_t i = 0; i < 1u << (4 * level); i++) {
            uint64_t sum = 0;
            for (uint32_t child = 0; child < TABLE_FAN; child++)
                sum += table_digest(&table, level + 1, i * TABLE_FAN + child);
            assert_int_equal(sum, table_digest(&table, level, i));
        }
    }
    size_t cells = 0, bytes = table.bytes;
    for (uint32_t leaf = 0; leaf < TABLE_LEAVES; leaf++) {
        uint64_t sum = 0, last = 0;
        size_t at = 0;
        for (const struct cell *cell; (cell = table_next(&table, leaf, &at)); cells++) {
            assert_compare(cell->hash, >=, last);
            last = cell->hash;
            sum += cell->digest;
        }
        assert_int_equal(sum, table_digest(&table, TABLE_LEVELS - 1, leaf));
    }
    assert_int_equal(cells, 4000);
    assert_compare(bytes, >, 4000 * sizeof(struct cell));
    table_destroy(&table);
}

/* Each restart can add a share, so a cell can outgrow one item. */
static void a_cell_with_many_shares_is_split_into_items(void **state)
{
    (void)state;
    enum { SHARES = 2 * ITEM_SHARES_MAX + 10 };
    struct table table, copy;
    struct resp_argument key = {(const uint8_t *)"k", 1};
    struct item item = {.key = key, .stamp = 7, .writer = 1, .value = key};
    table_create(&table);
    table_create(&copy);
    for (uint64_t replica = 1; replica <= SHARES; replica++) {
        struct bytes share = {0};
        share_write(&share, &(struct share){.replica = replica, .added = replica});
        item.shares = bytes_get(&share);
        item.share_count = 1;
        assert_true(table_merge(&table, &item));
        bytes_free(&share);
    }
    copy_all(&copy, table_merge, &table);
    assert_int_equal(table_find(&copy, &key)->share_count, SHARES);
    assert_int_equal(root(&copy), root(&table));
    table_destroy(&table);
    table_destroy(&copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merging_ignores_order_and_duplicates),
        cmocka_unit_test(a_broken_merge_is_found),
        cmocka_unit_test(each_digest_is_the_sum_of_its_children),
        cmocka_unit_test(a_cell_with_many_shares_is_split_into_items),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/table", tests, NULL, NULL);
}
