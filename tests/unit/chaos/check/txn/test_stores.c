/* Histories of simulated stores with concurrent clients and timeouts. Each must pass the model that
 * its store provides, and fail once a single read is damaged. */
#include "chaos/check/txn/txn.h"
#include "tests/lib/test.h"
#include "tests/lib/txn_store.h"

/* A small effort keeps the models that are not requested from taking long. */
static const struct txn_limits limits = {.effort = 500000};

static enum txn_model model_of(const struct store_options *options)
{
    static const enum txn_model models[] = {[STORE_SERIAL] = TXN_STRICT_SERIALIZABLE,
                                            [STORE_SNAPSHOT] = TXN_STRONG_SNAPSHOT_ISOLATION,
                                            [STORE_STALE] = TXN_SNAPSHOT_ISOLATION,
                                            [STORE_ATOMIC] = TXN_SESSION_READ_ATOMIC};
    return models[options->isolation];
}

/* Each 24 consecutive seeds cover all kinds of keys, isolation levels and layouts. */
static struct store_options options_of(uint64_t seed, uint32_t count)
{
    static const uint32_t keys[] = {4, 10, 30, 100, 300};
    return (struct store_options){.seed = seed,
                                  .count = count,
                                  .clients = 10 + (uint32_t)(seed * 7 % 41),
                                  .keys = keys[seed % 5],
                                  .writes_max = seed % 7 < 4 ? 32 : 0,
                                  .operations_max = 4 + (uint32_t)(seed % 11) / 2,
                                  .write_percent = 50,
                                  .unknown_percent = 5,
                                  .lists = seed % 2,
                                  .isolation = (enum store_isolation)(seed / 2 % 4),
                                  .layout = (enum store_layout)(seed / 8 % 3)};
}

static void assert_verdict(const struct txn_history *history, enum txn_model model,
                           enum check_verdict expected, uint64_t seed)
{
    struct txn_result result;
    txn_check(history, model, &limits, &result);
    if (result.verdict != expected)
        fail_msg("seed %d, %s: %s %s", (int)seed, txn_model_name(model),
                 check_verdict_name(result.verdict), result.reason);
    txn_result_free(&result);
}

static void correct_stores_pass_and_one_fractured_read_fails(void **state)
{
    (void)state;
    size_t planted = 0;
    for (uint64_t seed = 0; seed < 72; seed++) {
        struct store_options options = options_of(seed, 1000);
        struct txn_history history = store_run(&options);
        assert_verdict(&history, model_of(&options), CHECK_PASS, seed);
        if (store_plant_fractured_read(&history)) {
            assert_verdict(&history, TXN_READ_ATOMIC, CHECK_FAIL, seed);
            planted++;
        }
        txn_history_free(&history);
    }
    assert_compare(planted, >, 36);
}

/* This anomaly shows only after the order of the writes has been inferred. */
static void a_long_fork_of_overwritten_registers_is_found(void **state)
{
    (void)state;
    struct store_options options = options_of(2, 5000);
    struct txn_history history = store_run(&options);
    txns_add(&history, "wx1 wy1 wz1 | rz1 wx2 | rz1 wy2 | rx2 ry1 | rx1 ry2");
    assert_verdict(&history, TXN_SNAPSHOT_ISOLATION, CHECK_FAIL, options.seed);
    assert_verdict(&history, TXN_CAUSAL, CHECK_PASS, options.seed);
    txn_history_free(&history);
}

/* No single order of two writes is forced here. Only trying all combinations refutes them. */
static void a_contradiction_that_needs_case_analysis_is_found(void **state)
{
    (void)state;
    static const char *const writers = "wx1 wa1 | wx2 wb1 | wy1 wc1 | wy2 wd1 | rx1 rc1 rd1 | "
                                       "rx2 rc1 rd1 | ry1 ra1 rb1";
    struct txn_history history = txns_of(writers);
    assert_verdict(&history, TXN_SERIALIZABLE, CHECK_PASS, 0);
    txns_add(&history, "ry2 ra1 rb1");
    assert_verdict(&history, TXN_SERIALIZABLE, CHECK_FAIL, 0);
    assert_verdict(&history, TXN_PREFIX, CHECK_FAIL, 0);
    assert_verdict(&history, TXN_CAUSAL, CHECK_PASS, 0);
    txn_history_free(&history);
}

static void any_memory_limit_gives_the_right_verdict_or_unknown(void **state)
{
    (void)state;
    for (uint64_t seed = 16; seed < 24; seed++) {
        struct store_options options = options_of(seed, 200);
        struct txn_history history = store_run(&options);
        struct txn_result whole, result;
        bool limited = true;
        txn_check(&history, TXN_SERIALIZABLE, &limits, &whole);
        for (uint64_t bytes = 1; limited; bytes += 500 + bytes / 16) {
            txn_check(&history, TXN_SERIALIZABLE,
                      &(struct txn_limits){.memory_bytes = bytes, .effort = limits.effort},
                      &result);
            if (result.verdict == CHECK_UNKNOWN)
                assert_non_null(strstr(result.reason, "ran out of memory"));
            limited = false;
            for (int i = 0; i < TXN_MODEL_COUNT; i++) {
                assert_true(result.models[i] == CHECK_UNKNOWN ||
                            result.models[i] == whole.models[i]);
                limited |= result.models[i] != whole.models[i];
            }
            txn_result_free(&result);
        }
        txn_result_free(&whole);
        txn_history_free(&history);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(correct_stores_pass_and_one_fractured_read_fails),
        cmocka_unit_test(a_long_fork_of_overwritten_registers_is_found),
        cmocka_unit_test(a_contradiction_that_needs_case_analysis_is_found),
        cmocka_unit_test(any_memory_limit_gives_the_right_verdict_or_unknown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
