/* In the long-fork workload, one client writes each key once, and each read covers a whole
 * group. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/workload/workload.h"

enum { EACH = 400 };

/* Returns 7 for the key "k7". */
static unsigned number_of(const struct txn_history *txns, uint32_t key)
{
    return (unsigned)strtoul(txn_key_name(txns, key) + 1, NULL, 10);
}

/* Lets all clients choose, and counts writes by key; returns how many keys a group has. */
static unsigned choose_all(const struct experiment_workload *workload, unsigned *writes)
{
    unsigned size = 0;
    for (unsigned c = 0; c < workload->clients; c++) {
        struct txn_history txns = {0};
        struct workload_client client;
        workload_client_init(&client, c, 1, workload->keys);
        client.txns = &txns;
        for (unsigned i = 0; i < EACH; i++) {
            struct history_operation operation = {0};
            unsigned key;
            client.slot = i;
            workload_choose(&client, workload, &operation, &key);
            const struct txn *txn = &txns.txns[i];
            const struct txn_operation *steps = &txns.operations[txn->operation];
            unsigned first = number_of(&txns, steps[0].key);
            if (steps[0].length == TXN_WRITES) {
                assert_int_equal(txn->count, 1);
                writes[first]++;
                continue;
            }
            size = size ? size : txn->count;
            assert_int_equal(txn->count, size);
            assert_int_equal(first % size, 1);
            for (unsigned k = 0; k < size; k++) {
                assert_int_equal(steps[k].length, 0);
                assert_int_equal(number_of(&txns, steps[k].key), first + k);
            }
        }
        workload_client_free(&client);
        txn_history_free(&txns);
    }
    return size;
}

static void each_key_is_written_once(void **state)
{
    (void)state;
    static const struct {
        unsigned clients, keys, size;
    } cases[] = {{6, 2, 2}, {3, 3, 3}, {2, 7, 7}, {1, 4, 4}, {40, 3, 3}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        static unsigned writes[EACH * 8];
        const struct experiment_workload workload = {.kind = EXPERIMENT_LONG_FORK,
                                                     .clients = cases[i].clients,
                                                     .keys = cases[i].keys,
                                                     .rate_per_s = 100};
        memset(writes, 0, sizeof(writes));
        assert_int_equal(choose_all(&workload, writes), cases[i].size);
        unsigned groups = EACH / (12 + (cases[i].size - 1) / cases[i].clients + 1);
        for (unsigned key = 1; key <= groups * cases[i].size; key++)
            assert_int_equal(writes[key], 1);
    }
}

/* Retries belong to one slot, so they stay with its group of keys. */
static void a_delayed_client_skips_to_the_current_group(void **state)
{
    (void)state;
    static const struct experiment_workload workload = {
        .kind = EXPERIMENT_LONG_FORK, .clients = 6, .keys = 2, .rate_per_s = 100};
    struct txn_history txns = {0};
    struct history_operation operation = {0};
    struct workload_client client;
    unsigned key;
    workload_client_init(&client, 0, 1, workload.keys);
    client.txns = &txns;
    workload_choose(&client, &workload, &operation, &key);
    for (unsigned i = 0; i < 100; i++)
        workload_choose_again(&client, &workload, &operation, &key);
    assert_int_equal(number_of(&txns, txns.operations[200].key), 1);
    client.slot = 130; /* ten groups later */
    workload_choose(&client, &workload, &operation, &key);
    assert_int_equal(number_of(&txns, txns.operations[202].key), 21);
    workload_client_free(&client);
    txn_history_free(&txns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_is_written_once),
        cmocka_unit_test(a_delayed_client_skips_to_the_current_group),
    };
    return cmocka_run_group_tests_name("workload/long_fork", tests, NULL, NULL);
}
