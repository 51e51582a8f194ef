/* The smallest history of each anomaly, with its name, the models that it violates, and its
 * explanation. */
#include "chaos/check/txn/txn.h"
#include "tests/lib/test.h"
#include "tests/lib/txns.h"

static struct txn_result check(const char *text, enum txn_model model)
{
    struct txn_history history = txns_of(text);
    struct txn_result result;
    txn_check(&history, model, NULL, &result);
    txn_history_free(&history);
    return result;
}

/* Checks the anomalies that are found, and which of the models without a session order fail. */
static void assert_fails(const char *text, const char *anomaly, const char *first_models)
{
    struct txn_result result = check(text, TXN_STRICT_SERIALIZABLE);
    char found[200] = "", failed[600] = "";
    for (int i = 0; i < TXN_ANOMALY_COUNT; i++)
        if (result.found[i])
            snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s%s",
                     found[0] ? " " : "", txn_anomaly_name((enum txn_anomaly)i));
    for (int i = 0; i <= TXN_SERIALIZABLE; i++)
        if (result.models[i] == CHECK_FAIL)
            snprintf(failed + strlen(failed), sizeof(failed) - strlen(failed), "%s%s",
                     failed[0] ? " " : "", txn_model_name((enum txn_model)i));
    assert_string_equal(found, anomaly);
    assert_string_equal(failed, first_models);
    assert_int_equal(result.verdict, CHECK_FAIL);
    txn_result_free(&result);
}

#define FROM_SERIALIZABLE "repeatable-read serializable"
#define FROM_SNAPSHOT "snapshot-isolation " FROM_SERIALIZABLE
#define FROM_PREFIX "prefix " FROM_SNAPSHOT
#define FROM_ATOMIC "read-atomic causal " FROM_PREFIX
#define FROM_COMMITTED "read-committed " FROM_ATOMIC
#define FROM_UNCOMMITTED "read-uncommitted " FROM_COMMITTED

static void each_anomaly_is_named_with_the_models_that_it_breaks(void **state)
{
    (void)state;
    assert_fails("ax1 ay1 | ax2 ay2 | rx[1,2] ry[2,1]", "G0", FROM_UNCOMMITTED);
    assert_fails("! ax1 | rx[1]", "G1a", FROM_COMMITTED);
    assert_fails("ax1 ax2 | rx[1]", "G1b G-single", FROM_COMMITTED);
    assert_fails("ax1 ry[1] | ax2 ay1 | rx[1,2]", "G1c", FROM_COMMITTED);
    assert_fails("ax1 ay1 | ax2 ry[] | rx[1,2]", "G-single", FROM_SNAPSHOT);
    assert_fails("ax1 ry[] | ay1 rx[]", "G2-item", FROM_SERIALIZABLE);
    assert_fails("! ax1 | ax2 | rx[1,2]", "G1a dirty-update", FROM_COMMITTED);
    assert_fails("! ax1 | ?ax2 | ax3 | rx[1,2,3]", "G1a dirty-update", FROM_COMMITTED);
    assert_fails("ax1 | ax2 | rx[1,2,1]", "duplicate-elements", FROM_UNCOMMITTED);
    assert_fails("ax1 | rx[7]", "unwritten-read", FROM_UNCOMMITTED);
    assert_fails("rx[1] ax1", "future-read", FROM_UNCOMMITTED);
    assert_fails("ax1 rx[]", "internal", FROM_COMMITTED);
    assert_fails("ax1 ax2 > ax3 > rx[2,1,3]", "reordered-appends", FROM_UNCOMMITTED);
    assert_fails("ax1 ax2 | rx[2]", "reordered-appends G-single", FROM_UNCOMMITTED);
    /* A reader sees the writer of every element, and not only that of the last. */
    assert_fails("ax1 ay1 | ay2 | rx[] ry[1,2]", "G-single", FROM_ATOMIC);
    assert_fails("ax1 ay1 | rx[] ay2 ry[1,2]", "G-single", FROM_ATOMIC);
    assert_fails("ax1 | ax2 | ax3 | rx[1,2] | rx[1,3]", "incompatible-order", FROM_UNCOMMITTED);
}

static void registers_have_the_same_anomalies(void **state)
{
    (void)state;
    assert_fails("! wx1 | rx1", "G1a", FROM_COMMITTED);
    assert_fails("wx1 wx2 | rx1", "G1b", FROM_COMMITTED);
    assert_fails("wx1 ry1 | wy1 rx1", "G1c", FROM_COMMITTED);
    assert_fails("wx1 | rx7", "unwritten-read", FROM_UNCOMMITTED);
    assert_fails("wy1 | ry1 rx1 wx1", "future-read", FROM_UNCOMMITTED);
    assert_fails("wx2 | rx rx2", "internal", FROM_ATOMIC);
    assert_fails("wx1 | wx2 rx1 rx2", "internal", FROM_COMMITTED);
    assert_fails("wx1 wx2 rx1", "internal", FROM_COMMITTED);
    /* An unknown outcome keeps its reads once its write has been observed. */
    assert_fails("wx1 | ?rx1 wx2 | rx1 wx3 | rx2", "lost-update", FROM_SNAPSHOT);
    assert_fails("!wx1 | ?rx1 wy1 | ?ry1 wz1 | rz1", "G1a", FROM_COMMITTED);
    assert_fails("wx1 wy1 | rx1 ry", "G-single", FROM_ATOMIC);
    assert_fails("wx1 | rx1 wy1 | ry1 rx", "G-single", "causal " FROM_PREFIX);
    assert_fails("wx1 | wy1 | rx1 ry | rx ry1", "G-nonadjacent", FROM_PREFIX); /* a long fork */
    assert_fails("wx1 | rx1 wx2 | rx1 wx3", "lost-update", FROM_SNAPSHOT);
    assert_fails("wx1 | rx1 ry wz1 | wy1 rz", "G2-item", FROM_SERIALIZABLE);
    assert_fails("wx1 > rx | rx1", "G-single-realtime", "");
    assert_fails("wx1 > wx2 > rx1", "G-single-realtime", "");
    /* Two writes at once: readers must agree on the one that came last. */
    assert_fails("wx1 | wx2 > rx1 > rx2", "G-single-realtime", "");
}

static void lists_that_a_transaction_reads_twice_must_agree(void **state)
{
    (void)state;
    static const char *const wrong[] = {"ax2 | rx[] rx[2]", "ax3 | ax1 ax2 | rx[1,2] ax4 rx[1,2]",
                                        "ax1 ax2 | rx[1,2] ax3 rx[0,2,3]", "ax3 rx[1,2,3,4]",
                                        "ax3 rx[]"};
    static const char *const right[] = {"ax1 ax2 | rx[1,2] ax3 rx[1,2,3] ax4 rx[1,2,3,4]",
                                        "ax1 ax2 | ax3 rx[1,2,3]"};
    for (size_t i = 0; i < 5; i++) {
        struct txn_result result = check(wrong[i], TXN_READ_ATOMIC);
        assert_int_equal(result.found[TXN_INTERNAL], 1);
        txn_result_free(&result);
    }
    for (size_t i = 0; i < 2; i++) {
        struct txn_result result = check(right[i], TXN_STRICT_SERIALIZABLE);
        assert_int_equal(result.verdict, CHECK_PASS);
        txn_result_free(&result);
    }
}

static void only_strong_models_forbid_stale_reads(void **state)
{
    (void)state;
    struct txn_result result = check("ax1 > ax2 > rx[1] > rx[1,2]", TXN_STRICT_SERIALIZABLE);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_int_equal(result.models[TXN_SERIALIZABLE], CHECK_PASS);
    assert_int_equal(result.models[TXN_SESSION_SERIALIZABLE], CHECK_PASS);
    assert_int_equal(result.models[TXN_STRONG_SNAPSHOT_ISOLATION], CHECK_FAIL);
    assert_int_equal(result.cycle_anomaly, TXN_G_SINGLE_REALTIME);
    txn_result_free(&result);
    result = check("ax1 > 1 ax2 > 1 rx[1] > rx[1,2]", TXN_SESSION_SNAPSHOT_ISOLATION);
    assert_int_equal(result.verdict, CHECK_FAIL);
    assert_int_equal(result.cycle_anomaly, TXN_G_SINGLE_PROCESS);
    assert_int_equal(result.models[TXN_SERIALIZABLE], CHECK_PASS);
    txn_result_free(&result);
}

static void untested_or_ambiguous_histories_are_unknown(void **state)
{
    (void)state;
    static const char *const texts[] = {"ax1 | ay1", "rx[]", "! ax1 | rx[]", "ax1 rx[1]",
                                        "ax1 | ax1 | rx[1] | ay1 | ry[1]"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct txn_result result = check(texts[i], TXN_READ_UNCOMMITTED);
        assert_int_equal(result.verdict, CHECK_UNKNOWN);
        assert_string_not_equal(result.reason, "");
        txn_result_free(&result);
    }
}

static void registers_may_start_with_a_value(void **state)
{
    (void)state;
    static const char *const texts[] = {"rx0 wx1 > rx1", "wx1 > rx0 | rx1", "rx wx1 > rx1"};
    for (size_t i = 0; i < 3; i++) {
        struct txn_history history = txns_of(texts[i]);
        struct txn_result result;
        history.has_initial = true;
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        assert_int_equal(result.verdict, i == 0 ? CHECK_PASS : CHECK_FAIL);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

static void a_cas_with_an_unknown_outcome_keeps_its_expected_value(void **state)
{
    (void)state;
    struct history_operation operations[] = {{.key = "x",
                                              .function = HISTORY_CAS,
                                              .expected = HISTORY_NIL,
                                              .value = 1,
                                              .invoke_ns = 1,
                                              .return_ns = HISTORY_NEVER,
                                              .outcome = HISTORY_UNKNOWN},
                                             {.key = "x",
                                              .function = HISTORY_CAS,
                                              .expected = HISTORY_NIL,
                                              .value = 2,
                                              .process = 1,
                                              .invoke_ns = 2,
                                              .return_ns = 3,
                                              .outcome = HISTORY_OK},
                                             {.key = "x",
                                              .function = HISTORY_READ,
                                              .process = 2,
                                              .invoke_ns = 4,
                                              .return_ns = 5,
                                              .outcome = HISTORY_OK}};
    for (int value = 1; value <= 2; value++) {
        struct txn_history history;
        struct txn_result result;
        operations[2].value = value;
        txn_from_registers(&(struct history){.operations = operations, .count = 3}, &history);
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        assert_int_equal(result.verdict, value == 1 ? CHECK_FAIL : CHECK_PASS);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

static void the_cycle_is_explained_in_words(void **state)
{
    (void)state;
    struct txn_history history = txns_of("ax1 ay1 | ax2 ry[] | rx[1,2]");
    struct txn_result result;
    struct text text = {0};
    txn_check(&history, TXN_SERIALIZABLE, NULL, &result);
    txn_explain(&history, &result, &text);
    assert_string_equal(
        text_get(&text),
        "  T1 (process 10, event 1): append 1 to x; append 1 to y\n"
        "  T2 (process 11, event 1): append 2 to x; read y: []\n"
        "  G-single: T1 precedes T2 because T2 appended 2 to x after T1's 1; but T2 "
        "precedes T1 because T2 read y without the 1 that T1 appended.\n");
    text_free(&text);
    txn_result_free(&result);
    txn_history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_anomaly_is_named_with_the_models_that_it_breaks),
        cmocka_unit_test(registers_have_the_same_anomalies),
        cmocka_unit_test(lists_that_a_transaction_reads_twice_must_agree),
        cmocka_unit_test(only_strong_models_forbid_stale_reads),
        cmocka_unit_test(untested_or_ambiguous_histories_are_unknown),
        cmocka_unit_test(registers_may_start_with_a_value),
        cmocka_unit_test(a_cas_with_an_unknown_outcome_keeps_its_expected_value),
        cmocka_unit_test(the_cycle_is_explained_in_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
