/* Tests which acknowledged writes a final read lacks. */
#include "tests/lib/test.h"

#include "chaos/check/data/writes.h"

/* Returns the presence of the second operation in a read that returned one value. */
static int presence_in(struct history_operation operations[2], int64_t value)
{
    struct writes writes;
    uint8_t presence[2];
    writes_collect(&writes, &(struct history){.operations = operations, .count = 2});
    assert_null(writes_compare(&writes, writes.entries[0].key,
                               &(struct writes_values){&value, 1, 1}, presence));
    writes_free(&writes);
    return presence[1];
}

static void a_concurrent_write_may_win(void **state)
{
    (void)state;
    struct history_operation operations[] = {
        {.function = HISTORY_WRITE, .key = "k1", .value = 1, .invoke_ns = 1, .return_ns = 2},
        {.function = HISTORY_WRITE, .key = "k1", .value = 2, .invoke_ns = 3, .return_ns = 4},
    };
    assert_int_equal(presence_in(operations, 2), WRITES_PRESENT);
    assert_int_equal(presence_in(operations, 1), WRITES_OUTDATED);
    operations[0].return_ns = 3;
    assert_int_equal(presence_in(operations, 1), WRITES_PRESENT);
}

static void a_counter_needs_only_acknowledged_additions(void **state)
{
    (void)state;
    struct history_operation operations[] = {
        {.function = HISTORY_ADD, .key = "counter", .value = 5, .outcome = HISTORY_UNKNOWN},
        {.function = HISTORY_ADD, .key = "counter", .value = 2},
    };
    assert_int_equal(presence_in(operations, 7), WRITES_PRESENT);
    assert_int_equal(presence_in(operations, 2), WRITES_PRESENT);
    assert_int_equal(presence_in(operations, 1), WRITES_MISSING);
}

static void a_removed_element_must_not_return(void **state)
{
    (void)state;
    struct history_operation operations[] = {
        {.function = HISTORY_ADD, .key = "set", .value = 1},
        {.function = HISTORY_REMOVE, .key = "set", .value = 1},
    };
    assert_int_equal(presence_in(operations, 1), WRITES_MISSING);
    operations[1].outcome = HISTORY_UNKNOWN;
    assert_int_equal(presence_in(operations, 1), WRITES_PRESENT);
}

static void only_a_completed_credit_covers_a_debit(void **state)
{
    (void)state;
    struct history_operation credit = {.return_ns = 2}, debit = {.invoke_ns = 3};
    struct writes_entry entries[] = {
        {&credit, HISTORY_ADDS, .key = 1, .value = 5},
        {&debit, HISTORY_ADDS, .key = 1, .value = -TXN_BALANCE - 5},
    };
    struct writes writes = {.entries = entries, .count = 2};
    assert_false(writes_may_overdraw(&writes));
    credit.return_ns = 4;
    assert_true(writes_may_overdraw(&writes));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_concurrent_write_may_win),
        cmocka_unit_test(a_counter_needs_only_acknowledged_additions),
        cmocka_unit_test(a_removed_element_must_not_return),
        cmocka_unit_test(only_a_completed_credit_covers_a_debit),
    };
    return cmocka_run_group_tests_name("writes", tests, NULL, NULL);
}
