/* Tests of the hash table. */
#include "tests/lib/test.h"

#include "proxy/base/hash_table.h"

static int64_t key_of(int64_t i)
{
    return i == 1 ? INT64_MIN : (i % 2 ? -i : i) * (INT64_C(1) << 32);
}

static void entries_keep_their_values_and_order_while_the_table_grows(void **state)
{
    (void)state;
    struct hash_table table = {0};
    assert_int_equal(hash_table_get(&table, 0, 7), 7);
    for (int64_t i = 0; i < 10000; i++)
        assert_int_equal(*hash_table_at(&table, key_of(i), i), i);
    for (int64_t i = 0; i < 10000; i++) {
        *hash_table_at(&table, key_of(i), -1) += 1;
        assert_int_equal(table.entries[i].key, key_of(i));
        assert_int_equal(hash_table_get(&table, key_of(i), -1), i + 1);
    }
    assert_int_equal(hash_table_get(&table, 5, 7), 7);
    assert_int_equal(table.count, 10000);
    hash_table_free(&table);
    assert_int_equal(*hash_table_at(&table, 0, 3), 3);
    hash_table_free(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_keep_their_values_and_order_while_the_table_grows),
    };
    return cmocka_run_group_tests_name("hash_table", tests, NULL, NULL);
}
