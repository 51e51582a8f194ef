#include "tests/lib/test.h"

#include <string.h>

#include "examples/apkv/core/item.h"

#define TEXT(text) {(const uint8_t *)(text), sizeof(text) - 1}

static void write_shares(struct bytes *out, const struct share *shares, size_t count)
{
    for (size_t i = 0; i < count; i++)
        share_write(out, &shares[i]);
}

static void items_survive_a_round_trip(void **state)
{
    (void)state;
    const struct share shares[] = {{3, 10, 4, 1, 0}, {7, 0, 2, 0, 2}};
    struct bytes encoded = {0}, out = {0};
    write_shares(&encoded, shares, 2);
    struct item wrote = {.kind = ITEM_FIELD,
                         .key = TEXT("cart"),
                         .name = TEXT("apple"),
                         .stamp = 5,
                         .writer = 9,
                         .value = TEXT("12"),
                         .shares = bytes_get(&encoded),
                         .share_count = 2};
    struct item read;
    item_write(&out, &wrote);
    assert_int_equal(item_read(bytes_get(&out), bytes_length(&out), &read), bytes_length(&out));
    assert_int_equal(read.kind, ITEM_FIELD);
    assert_int_equal(read.key.length, 4);
    assert_memory_equal(read.key.bytes, "cart", 4);
    assert_memory_equal(read.name.bytes, "apple", 5);
    assert_int_equal(read.stamp, 5);
    assert_int_equal(read.writer, 9);
    assert_memory_equal(read.value.bytes, "12", 2);
    struct share second = share_read(read.shares + ITEM_SHARE_BYTES);
    assert_memory_equal(&second, &shares[1], sizeof(second));
    for (size_t length = 0; length < bytes_length(&out); length++)
        assert_int_equal(item_read(bytes_get(&out), length, &read), 0);
    bytes_free(&out);
    bytes_free(&encoded);
}

/* Returns whether the decoder accepts an item with these shares. */
static bool is_accepted(struct item item, const struct share *shares, size_t count)
{
    struct bytes encoded = {0}, out = {0};
    struct item read;
    write_shares(&encoded, shares, count);
    item.shares = bytes_get(&encoded);
    item.share_count = count;
    item_write(&out, &item);
    bool taken = item_read(bytes_get(&out), bytes_length(&out), &read) > 0;
    bytes_free(&out);
    bytes_free(&encoded);
    return taken;
}

static void invalid_items_are_refused(void **state)
{
    (void)state;
    static char long_key[ITEM_KEY_MAX + 1];
    const struct item good = {.key = TEXT("k"), .stamp = 1, .writer = 1, .value = TEXT("v")};
    const struct item member = {.kind = ITEM_MEMBER, .key = TEXT("k"), .name = TEXT("m")};
    const struct share one[] = {{1, 1, 0, 0, 0}};
    struct item item = good;
    assert_true(is_accepted(good, NULL, 0));
    assert_true(is_accepted(member, one, 1));

    item.key = (struct resp_argument){(const uint8_t *)long_key, sizeof(long_key)};
    assert_false(is_accepted(item, NULL, 0));
    item = good;
    item.name = (struct resp_argument)TEXT("a value has no name");
    assert_false(is_accepted(item, NULL, 0));
    item = good;
    item.kind = ITEM_KINDS;
    assert_false(is_accepted(item, NULL, 0));
    item = good;
    item.writer = 0;
    assert_false(is_accepted(item, NULL, 0));
    item = good;
    item.deleted = true; /* A deleted item must not have a value. */
    assert_false(is_accepted(item, NULL, 0));
    item = good;
    item.stamp = ITEM_STAMP_MAX + 1;
    assert_false(is_accepted(item, NULL, 0));
    assert_false(is_accepted(member, NULL, 0)); /* It has neither a register nor shares. */

    item = member;
    item.stamp = item.writer = 1;
    assert_true(is_accepted(item, one, 1));
    item.deleted = true; /* A member is removed only through its shares. */
    assert_false(is_accepted(item, one, 1));
    item.deleted = false;
    item.value = good.value;
    assert_false(is_accepted(item, one, 1));

    const struct share taken[] = {{1, 1, 1, 0, 0}}, no_replica[] = {{0, 1, 0, 0, 0}};
    const struct share nothing[] = {{1, 0, 0, 0, 0}}, too_much_gone[] = {{1, 1, 0, 2, 0}};
    const struct share twice[] = {{1, 1, 0, 0, 0}, {1, 2, 0, 0, 0}};
    assert_false(is_accepted(member, taken, 1)); /* A member cannot be decremented. */
    assert_false(is_accepted(good, no_replica, 1));
    assert_false(is_accepted(good, nothing, 1));
    assert_false(is_accepted(good, too_much_gone, 1));
    assert_false(is_accepted(good, twice, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(items_survive_a_round_trip),
        cmocka_unit_test(invalid_items_are_refused),
    };
    return cmocka_run_group_tests_name("examples/apkv/core/item", tests, NULL, NULL);
}
