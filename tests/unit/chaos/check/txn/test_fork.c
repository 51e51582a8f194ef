/* Every long fork is found and named as one, and no other history is. */
#include "chaos/check/txn/txn.h"
#include "proxy/base/random.h"
#include "tests/lib/test.h"
#include "tests/lib/txns.h"

static void assert_explanation(const char *txns, const char *expected)
{
    struct txn_history history = txns_of(txns);
    struct txn_result result;
    struct text text = {0};
    txn_check(&history, TXN_SNAPSHOT_ISOLATION, NULL, &result);
    txn_explain(&history, &result, &text);
    assert_string_equal(text_get(&text), expected);
    text_free(&text);
    txn_result_free(&result);
    txn_history_free(&history);
}

static void a_long_fork_report_names_both_reads_and_both_writes(void **state)
{
    (void)state;
    assert_explanation(
        "wx1 | wy2 | rx1 ry | rx ry2",
        "  T1 (process 10, event 1): write 1 to x\n"
        "  T2 (process 12, event 1): read x: 1; read y: nil\n"
        "  T3 (process 11, event 1): write 2 to y\n"
        "  T4 (process 13, event 1): read x: nil; read y: 2\n"
        "  G-nonadjacent, a long fork: T2 saw T1's 1 in x, but not T3's 2 in y; T4 saw T3's "
        "2 in y, but not T1's 1 in x.\n");
    assert_explanation(
        "ax1 | ay2 | rx[1] ry[] | rx[] ry[2]",
        "  T1 (process 10, event 1): append 1 to x\n"
        "  T2 (process 12, event 1): read x: [1]; read y: []\n"
        "  T3 (process 11, event 1): append 2 to y\n"
        "  T4 (process 13, event 1): read x: []; read y: [2]\n"
        "  G-nonadjacent, a long fork: T2 saw T1's 1 in x, but not T3's 2 in y; T4 saw T3's "
        "2 in y, but not T1's 1 in x.\n");
}

enum { KEYS = 4, READS = 4 };

/* Do two of the reads each miss what the other saw? */
static bool has_fork(const unsigned *seen)
{
    for (unsigned i = 0; i < READS; i++)
        for (unsigned j = 0; j < i; j++)
            if ((seen[i] & ~seen[j]) && (seen[j] & ~seen[i]))
                return true;
    return false;
}

static void long_forks_are_found_without_false_positives(void **state)
{
    (void)state;
    struct random_stream random = {.key = 1};
    size_t forks = 0, rounds = 2000;
    for (size_t round = 0; round < rounds; round++) {
        struct text text = {0};
        unsigned seen[READS];
        text_append(&text, "wa1 | wb1 | wc1 | wd1");
        for (unsigned i = 0; i < READS; i++) {
            seen[i] = (unsigned)random_below(random_next(&random), 1 << KEYS);
            text_append(&text, " |");
            for (unsigned key = 0; key < KEYS; key++)
                text_append(&text, " r%c%s", 'a' + (int)key, seen[i] >> key & 1 ? "1" : "");
        }
        struct txn_history history = txns_of(text_get(&text));
        struct txn_result result;
        txn_check(&history, TXN_SNAPSHOT_ISOLATION, NULL, &result);
        assert_int_equal(result.verdict == CHECK_FAIL, has_fork(seen));
        assert_int_equal(result.found[TXN_G_NONADJACENT], has_fork(seen));
        assert_int_equal(result.cycle_count, has_fork(seen) ? 4 : 0);
        forks += has_fork(seen);
        txn_result_free(&result);
        txn_history_free(&history);
        text_free(&text);
    }
    assert_in_range(forks, rounds / 2, rounds - 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_fork_report_names_both_reads_and_both_writes),
        cmocka_unit_test(long_forks_are_found_without_false_positives),
    };
    return cmocka_run_group_tests_name("check/txn/fork", tests, NULL, NULL);
}
