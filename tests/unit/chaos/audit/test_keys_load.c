/* Runs the clients of `unique-keys` on three in-memory nodes, of which one is isolated for 5 s. */
#include "tests/lib/test.h"

#include "chaos/check/data/unique_keys.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/monotonic.h"

/* Each client sends one operation in each tick. */
enum { NODES = 3, TICK_MS = 100, PARTITION_TICKS = 50, ELECTION_TICKS = 15 };
enum isolated_writes { ACCEPTS, REFUSES, HANGS };

static const struct experiment_workload workload = {
    .kind = EXPERIMENT_UNIQUE_KEYS, .clients = NODES, .keys = 1, .weights = {30, 70}};

struct scenario {
    size_t isolated;
    unsigned first_tick;
    bool has_leader;
    enum isolated_writes writes;
};

static bool accepts(const struct scenario *scenario, size_t node, unsigned tick)
{
    bool is_cut = tick >= scenario->first_tick, was_writer = !scenario->has_leader || node == 0;
    if (is_cut && node == scenario->isolated)
        return was_writer && scenario->writes == ACCEPTS;
    if (is_cut && scenario->has_leader && scenario->isolated == 0)
        return node == 1 && tick >= scenario->first_tick + ELECTION_TICKS;
    return was_writer;
}

static size_t count_stale_reads(const struct scenario *scenario)
{
    struct workload_client clients[NODES];
    struct hash_table data[NODES] = {0};
    struct hot_keys hot = {0};
    struct history history = {0};
    size_t stale = 0;
    for (unsigned node = 0; node < NODES; node++)
        workload_client_init(&clients[node], node, 1, 1);
    for (unsigned i = 0; i < (scenario->first_tick + PARTITION_TICKS) * NODES; i++) {
        unsigned tick = i / NODES, node = i % NODES;
        node_set minority = tick >= scenario->first_tick ? node_set_of(scenario->isolated) : 0;
        bool is_isolated = node_set_has(minority, node);
        struct history_operation operation = {.invoke_ns = NS_PER_MS * TICK_MS * i / NODES};
        operation.return_ns = operation.invoke_ns + NS_PER_MS;
        if (is_isolated && scenario->writes == HANGS) /* Its watchdog takes over. */
            clients[node].only = WORKLOAD_READS;
        workload_choose(&clients[node], &workload, &operation, &(unsigned){0});
        hot_keys_apply(&hot, &workload, &clients[node], node, minority, &operation);
        unsigned key = history_key_number(operation.key);
        if (operation.function == HISTORY_READ) {
            operation.value = hash_table_get(&data[node], key, HISTORY_NIL);
            assert_int_equal(operation.value / UNIQUE_KEYS_VERSIONS, operation.expected);
        } else if (accepts(scenario, node, tick)) {
            for (size_t peer = 0; peer < NODES; peer++)
                if (node_set_has(minority, peer) == is_isolated)
                    *hash_table_at(&data[peer], key, 0) = operation.value;
        } else {
            operation.outcome = HISTORY_FAIL;
        }
        hot_keys_note_response(&hot, &workload, &operation);
        history_add(&history, &operation);
        assert_true(minority || !unique_keys_is_stale(&history, &operation, 0));
        stale += is_isolated && unique_keys_is_stale(&history, &operation, NS_PER_S);
    }
    for (unsigned node = 0; node < NODES; node++) {
        workload_client_free(&clients[node]);
        hash_table_free(&data[node]);
    }
    history_free(&history);
    return stale;
}

static void every_partition_reveals_stale_reads(void **state)
{
    (void)state;
    for (unsigned tick = 20; tick < 50; tick++)
        for (size_t node = 0; node < NODES; node++)
            for (enum isolated_writes writes = ACCEPTS; writes <= HANGS; writes++) {
                assert_true(count_stale_reads(&(struct scenario){node, tick, true, writes}));
                assert_true(count_stale_reads(&(struct scenario){node, tick, false, writes}));
            }
}

static void values_stay_unique_when_the_versions_run_out(void **state)
{
    (void)state;
    struct workload_client client;
    struct hash_table values = {0};
    struct hot_keys hot = {.keys = {{.key = 1, .version = UNIQUE_KEYS_LAST_VERSION - 5}}};
    unsigned inserts = 0;
    workload_client_init(&client, 0, 1, 1);
    for (unsigned i = 0; i < 200000; i++) {
        struct history_operation write = {0};
        workload_choose(&client, &workload, &write, &(unsigned){0});
        hot_keys_apply(&hot, &workload, &client, 0, 0, &write);
        assert_in_range(write.value / UNIQUE_KEYS_VERSIONS, 100000000, 999999999);
        assert_compare(unique_keys_version(write.value), <=, UNIQUE_KEYS_LAST_VERSION);
        assert_int_equal(hash_table_add(&values, write.value, 1), 1);
        inserts += unique_keys_version(write.value) == 0;
    }
    assert_int_equal(inserts, 100000);
    hash_table_free(&values);
    workload_client_free(&client);
}

static void an_insert_only_store_gets_new_keys_and_is_read_again_after_a_loss(void **state)
{
    (void)state;
    enum { LOSS_TICK = 100, RECOVERY_TICK = 200, QUIET_TICK = 250, TICKS = 300 };
    struct experiment_workload inserts = workload;
    struct workload_client client;
    struct hash_table written_ticks = {0};
    struct hot_keys hot = {0};
    unsigned late_reads = 0;
    inserts.is_insert_only = true;
    workload_client_init(&client, 0, 1, 1);
    for (unsigned tick = 1; tick <= TICKS; tick++) {
        struct history_operation operation = {.invoke_ns = NS_PER_MS * TICK_MS * tick};
        operation.return_ns = operation.invoke_ns + NS_PER_MS;
        hot.is_quiet = tick >= QUIET_TICK;
        workload_choose(&client, &inserts, &operation, &(unsigned){0});
        hot_keys_apply(&hot, &inserts, &client, 0, 0, &operation);
        int64_t *written = hash_table_at(&written_ticks, history_key_number(operation.key), 0);
        if (operation.function == HISTORY_WRITE) {
            assert_int_equal(*written, 0);
            *written = tick;
        } else if (!*written || (*written < LOSS_TICK && tick >= LOSS_TICK)) {
            assert_in_range(tick, LOSS_TICK, RECOVERY_TICK);
            operation.outcome = HISTORY_FAIL;
        } else {
            late_reads += tick > RECOVERY_TICK;
        }
        hot_keys_note_response(&hot, &inserts, &operation);
    }
    assert_int_equal(late_reads, 30);
    hash_table_free(&written_ticks);
    workload_client_free(&client);
}

static void only_a_later_acknowledged_write_makes_a_read_stale(void **state)
{
    (void)state;
    struct history_operation all[] = {
        {.function = HISTORY_WRITE, .key = "k1", .value = 1, .invoke_ns = 10, .return_ns = 20},
        {.function = HISTORY_WRITE, .key = "k1", .value = 2, .invoke_ns = 30, .return_ns = 40},
        {.function = HISTORY_READ, .key = "k1", .value = 1, .invoke_ns = 50, .return_ns = 60}};
    const struct history history = {.operations = all, .count = 3};
    assert_true(unique_keys_is_stale(&history, &all[2], 10));
    assert_false(unique_keys_is_stale(&history, &all[2], 11));
    all[0].return_ns = 35;
    assert_false(unique_keys_is_stale(&history, &all[2], 0));
    all[0].return_ns = 20;
    all[1].outcome = HISTORY_FAIL;
    assert_false(unique_keys_is_stale(&history, &all[2], 0));
    all[1].outcome = HISTORY_OK;
    all[0].outcome = HISTORY_UNKNOWN;
    all[0].return_ns = HISTORY_NEVER;
    assert_false(unique_keys_is_stale(&history, &all[2], 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_partition_reveals_stale_reads),
        cmocka_unit_test(values_stay_unique_when_the_versions_run_out),
        cmocka_unit_test(an_insert_only_store_gets_new_keys_and_is_read_again_after_a_loss),
        cmocka_unit_test(only_a_later_acknowledged_write_makes_a_read_stale)};
    return cmocka_run_group_tests_name("load of unique keys", tests, NULL, NULL);
}
