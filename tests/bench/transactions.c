/* Measures the transaction checker on generated histories.
 *
 * The first figure is its throughput on list-append transactions of 20 clients of a strictly
 * serializable store. -n sets their number (1 million) and -b the appends per key (32). The other
 * figures are CPU times for histories of simulated stores with timeouts. */
#include <stdio.h>
#include <time.h>

#include "chaos/check/txn/txn.h"
#include "proxy/base/monotonic.h"
#include "tests/bench/lib/load.h"
#include "tests/lib/txn_store.h"

enum { ROUNDS = 5 };

static const struct row {
    const char *metric;
    uint32_t count;
    bool lists;
    enum store_isolation isolation;
    enum store_layout layout;
    enum txn_model model;
} rows[] = {
    {"list_snapshot_s", 100000, true, STORE_SNAPSHOT, STORE_TIMED, TXN_SNAPSHOT_ISOLATION},
    {"list_atomic_s", 100000, true, STORE_ATOMIC, STORE_TIMED, TXN_READ_ATOMIC},
    {"register_snapshot_s", 10000, false, STORE_SNAPSHOT, STORE_TIMED, TXN_SNAPSHOT_ISOLATION},
    {"register_sessions_s", 10000, false, STORE_SNAPSHOT, STORE_SESSIONS, TXN_SNAPSHOT_ISOLATION},
    {"register_strict_s", 10000, false, STORE_SERIAL, STORE_TIMED, TXN_STRICT_SERIALIZABLE},
    {"register_atomic_s", 100000, false, STORE_ATOMIC, STORE_TIMED, TXN_READ_ATOMIC},
};

/* Returns the CPU seconds that it takes to reach the expected verdict. */
static double check(const struct txn_history *history, enum txn_model model,
                    enum check_verdict expected)
{
    struct txn_result result;
    clock_t begin = clock();
    txn_check(history, model, NULL, &result);
    if (result.verdict != expected)
        load_fail("a history did not get its known verdict");
    txn_result_free(&result);
    return (double)(clock() - begin) / CLOCKS_PER_SEC;
}

/* Prints the longest time for 10 and 50 clients on 10 and 1,000 keys. Each history is checked again
 * with a planted fractured read, if it has a place for one. */
static void measure_row(const struct row *row)
{
    double longest_s = 0;
    for (uint32_t i = 0; i < 4; i++) {
        struct txn_history history = store_run(&(struct store_options){.seed = i,
                                                                       .count = row->count,
                                                                       .clients = i % 2 ? 50 : 10,
                                                                       .keys = i / 2 ? 1000 : 10,
                                                                       .writes_max = 32,
                                                                       .operations_max = 6,
                                                                       .write_percent = 50,
                                                                       .unknown_percent = 5,
                                                                       .lists = row->lists,
                                                                       .isolation = row->isolation,
                                                                       .layout = row->layout});
        double pass_s = check(&history, row->model, CHECK_PASS);
        double fail_s =
            store_plant_fractured_read(&history) ? check(&history, row->model, CHECK_FAIL) : 0;
        longest_s = pass_s > longest_s ? pass_s : longest_s;
        longest_s = fail_s > longest_s ? fail_s : longest_s;
        txn_history_free(&history);
    }
    printf("%s %.3f\n", row->metric, longest_s);
}

int main(int argc, char **argv)
{
    struct load_options options = {.count = 1000000, .bytes = 32};
    load_options_parse(argc, argv, &options);
    struct txn_history history = txns_make(&(struct txns_options){.seed = 1,
                                                                  .count = options.count,
                                                                  .processes = 20,
                                                                  .keys = 10,
                                                                  .writes_max = options.bytes,
                                                                  .operations_max = 4});
    uint64_t best_ns = UINT64_MAX;
    for (int i = 0; i < ROUNDS; i++) {
        struct txn_result result;
        uint64_t begin_ns = monotonic_now_ns();
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        uint64_t taken_ns = monotonic_now_ns() - begin_ns;
        best_ns = taken_ns < best_ns ? taken_ns : best_ns;
        if (result.verdict != CHECK_PASS)
            load_fail("the history did not pass");
        txn_result_free(&result);
    }
    printf("transactions_per_s %.0f\n", (double)history.count * 1e9 / (double)best_ns);
    printf("operations %zu\nelements_read %zu\n", history.operation_count, history.element_count);
    txn_history_free(&history);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        measure_row(&rows[i]);
    return 0;
}
