/* Tests when a client reads a key in place of overwriting it. */
#include "tests/lib/test.h"

#include "chaos/workload/read_back.h"

static void respond(struct read_back *keys, size_t node, enum history_function function,
                    enum history_outcome outcome, uint64_t invoke_ns)
{
    struct history_operation operation = {
        .function = function, .outcome = outcome, .key = "k1", .invoke_ns = invoke_ns};
    read_back_note_response(keys, node, &operation, NULL);
}

static bool may_write(const struct read_back *keys, size_t node)
{
    struct history_operation operation = {.function = HISTORY_WRITE, .key = "k1"};
    read_back_apply(keys, node, &operation, NULL);
    assert_int_equal(operation.function, operation.replaces_write ? HISTORY_READ : HISTORY_WRITE);
    return !operation.replaces_write;
}

static void after_a_fault_a_key_is_overwritten_only_once_it_has_been_read(void **state)
{
    (void)state;
    struct read_back keys = {0};
    respond(&keys, 0, HISTORY_WRITE, HISTORY_OK, 1);
    assert_true(may_write(&keys, 0));
    read_back_note_fault(&keys, node_set_of(0), false, 10);
    respond(&keys, 1, HISTORY_READ, HISTORY_OK, 9);
    respond(&keys, 1, HISTORY_READ, HISTORY_FAIL, 11);
    assert_false(may_write(&keys, 1));
    respond(&keys, 1, HISTORY_READ, HISTORY_OK, 12);
    assert_true(may_write(&keys, 2));
    assert_false(may_write(&keys, 0));
    respond(&keys, 0, HISTORY_READ, HISTORY_OK, 13);
    assert_true(may_write(&keys, 0));
    read_back_free(&keys);
}

static void exchange(struct read_back *keys, size_t node, enum history_function function,
                     int64_t value, uint64_t invoke_ns)
{
    struct history_operation operation = {.function = function,
                                          .outcome = HISTORY_OK,
                                          .key = "k1",
                                          .value = value,
                                          .invoke_ns = invoke_ns,
                                          .return_ns = invoke_ns + 1};
    read_back_note_response(keys, node, &operation, NULL);
}

static void a_key_that_lacks_a_write_is_held_until_its_node_catches_up(void **state)
{
    (void)state;
    for (enum read_back_hold hold = 0; hold <= READ_BACK_HOLDS_STALE; hold++) {
        struct read_back keys = {.hold = hold};
        exchange(&keys, 1, HISTORY_READ, HISTORY_NIL, 5);
        assert_true(may_write(&keys, 1));
        exchange(&keys, 0, HISTORY_WRITE, 1, 10);
        exchange(&keys, 0, HISTORY_WRITE, 2, 20);
        exchange(&keys, 1, HISTORY_READ, HISTORY_NIL, 30);
        assert_int_equal(may_write(&keys, 1), hold == READ_BACK_HOLDS_NONE);
        exchange(&keys, 1, HISTORY_READ, 1, 40);
        assert_int_equal(may_write(&keys, 1), hold != READ_BACK_HOLDS_STALE);
        assert_true(may_write(&keys, 0));
        exchange(&keys, 1, HISTORY_READ, 2, 50);
        assert_true(may_write(&keys, 1));
        read_back_free(&keys);
    }
}

static void a_transaction_writes_new_keys_without_reading_them_back(void **state)
{
    (void)state;
    struct read_back keys = {0};
    struct txn_history txns = {0};
    respond(&keys, 0, HISTORY_WRITE, HISTORY_OK, 1);
    read_back_note_fault(&keys, node_set_of(0), false, 10);
    txn_begin(&txns, &(struct txn){0});
    txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, "k1"), .length = TXN_WRITES});
    txn_add(&txns, &(struct txn_operation){.key = txn_key(&txns, "k2"), .length = TXN_WRITES});
    read_back_apply(&keys, 0, &(struct history_operation){.function = HISTORY_TXN}, &txns);
    assert_int_equal(txns.operations[0].length, 0);
    assert_int_equal(txns.operations[1].length, TXN_WRITES);
    txn_history_free(&txns);
    read_back_free(&keys);
}

static void a_key_waits_two_seconds_for_a_restarted_replica(void **state)
{
    (void)state;
    struct read_back keys = {0};
    struct history_operation late = {
        .function = HISTORY_WRITE, .key = "k1", .invoke_ns = 2000000010};
    respond(&keys, 0, HISTORY_WRITE, HISTORY_OK, 1);
    read_back_note_fault(&keys, node_set_of(0), true, 10);
    respond(&keys, 1, HISTORY_READ, HISTORY_OK, 11);
    assert_false(may_write(&keys, 1));
    read_back_apply(&keys, 1, &late, NULL);
    assert_false(late.replaces_write);
    keys.minority = node_set_of(0);
    assert_true(may_write(&keys, 0) && may_write(&keys, 1));
    keys.minority = 0;
    respond(&keys, 0, HISTORY_READ, HISTORY_OK, 12);
    assert_true(may_write(&keys, 1));
    read_back_free(&keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_waits_two_seconds_for_a_restarted_replica),
        cmocka_unit_test(after_a_fault_a_key_is_overwritten_only_once_it_has_been_read),
        cmocka_unit_test(a_key_that_lacks_a_write_is_held_until_its_node_catches_up),
        cmocka_unit_test(a_transaction_writes_new_keys_without_reading_them_back),
    };
    return cmocka_run_group_tests_name("read back", tests, NULL, NULL);
}
