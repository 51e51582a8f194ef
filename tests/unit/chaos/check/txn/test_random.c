/* Histories of a few hundred transactions from a serial store. They must pass, and an anomaly that
 * is added to them must be found. */
#include "chaos/check/txn/txn.h"
#include "tests/lib/test.h"
#include "tests/lib/txns.h"

static struct txn_history make(uint64_t seed, bool registers)
{
    return txns_make(&(struct txns_options){.seed = seed,
                                            .count = 50 + seed * 7 % 500,
                                            .processes = 1 + (uint32_t)(seed % 20),
                                            .keys = 1 + (uint32_t)(seed % 7),
                                            .writes_max = 1 + (uint32_t)(seed % 40),
                                            .operations_max = 1 + (uint32_t)(seed % 6),
                                            .registers = registers});
}

static void serial_executions_pass(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 400; seed++) {
        struct txn_history history = make(seed, seed % 4 == 0);
        struct txn_result result;
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        if (result.verdict != CHECK_PASS && !strstr(result.reason, "not tested"))
            fail_msg("seed %d: %s, %s", (int)seed, check_verdict_name(result.verdict),
                     result.reason);
        for (int i = 0; i < TXN_ANOMALY_COUNT; i++)
            assert_int_equal(result.found[i], 0);
        for (int i = 0; i < TXN_MODEL_COUNT; i++)
            assert_int_equal(result.models[i], result.verdict);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

/* With 100 concurrent clients the verdict may be unknown, but it must never be a failure. */
static void highly_concurrent_valid_histories_never_fail(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct txn_history history =
            txns_make(&(struct txns_options){.seed = seed,
                                             .count = 150 + 10 * seed,
                                             .processes = 100,
                                             .keys = 2 + (uint32_t)seed % 5,
                                             .writes_max = 32,
                                             .operations_max = 4,
                                             .registers = true});
        struct txn_result result;
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        for (int i = 0; i < TXN_MODEL_COUNT; i++)
            assert_int_not_equal(result.models[i], CHECK_FAIL);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

/* Lists one session after another without times, as dbcop and Cobra do. */
static struct txn_history make_sessions(uint64_t seed)
{
    enum { SESSIONS = 25 };
    struct txn_history history = {0},
                       timed = txns_make(&(struct txns_options){.seed = seed,
                                                                .count = 5000,
                                                                .processes = SESSIONS,
                                                                .keys = 2000,
                                                                .writes_max = 1000,
                                                                .operations_max = 12,
                                                                .registers = true});
    for (size_t i = 0; i < timed.count; i++) {
        timed.txns[i].invoke = 0;
        timed.txns[i].end = HISTORY_NEVER;
    }
    for (uint32_t session = 0; session < SESSIONS; session++)
        for (size_t i = 0; i < timed.count; i++)
            if (timed.txns[i].process == session)
                txn_copy(&history, &timed, i);
    txn_history_free(&timed);
    return history;
}

static void long_sessions_without_times_are_ordered(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct txn_history history = make_sessions(seed);
        struct txn_result result;
        txn_check(&history, TXN_SESSION_SERIALIZABLE, NULL, &result);
        assert_int_equal(result.verdict, CHECK_PASS);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

static void each_anomaly_is_found_among_many_transactions(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum txn_anomaly anomaly;
        enum txn_model weakest; /* the weakest model that fails */
    } wrong[] = {
        {"aA1 aB1 | aA2 aB2 | rA[1,2] rB[2,1]", TXN_G0, TXN_READ_UNCOMMITTED},
        {"! aA1 | rA[1]", TXN_G1A, TXN_READ_COMMITTED},
        {"aA1 aA2 | rA[1]", TXN_G1B, TXN_READ_COMMITTED},
        {"aA1 rB[1] | aA2 aB1 | rA[1,2]", TXN_G1C, TXN_READ_COMMITTED},
        {"aA1 | rA[5]", TXN_UNWRITTEN, TXN_READ_UNCOMMITTED},
        {"aA1 | aA2 | rA[1] | rA[2]", TXN_INCOMPATIBLE_ORDER, TXN_READ_UNCOMMITTED},
        {"aA1 aB1 | rA[1] rB[]", TXN_G_SINGLE, TXN_READ_ATOMIC},
        {"aA1 | rA[1] aB1 | rB[1] rA[]", TXN_G_SINGLE, TXN_CAUSAL},
        {"aA1 | aB1 | rA[1] rB[] | rA[] rB[1]", TXN_G_NONADJACENT, TXN_PREFIX},
        {"aA1 aB1 | aA2 rB[] | rA[1,2]", TXN_G_SINGLE, TXN_SNAPSHOT_ISOLATION},
        {"rA[] aA1 | rA[] aA2 | rA[1,2]", TXN_LOST_UPDATE, TXN_SNAPSHOT_ISOLATION},
        {"aA1 rB[] | aB1 rA[]", TXN_G2_ITEM, TXN_REPEATABLE_READ},
        {"1 aA1 > 1 rA[] | rA[1]", TXN_G_SINGLE_PROCESS, TXN_SESSION_READ_ATOMIC},
        {"aA1 > rA[] | rA[1]", TXN_G_SINGLE_REALTIME, TXN_STRONG_SNAPSHOT_ISOLATION},
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        for (uint64_t seed = 1; seed <= 20; seed++) {
            struct txn_history history = make(seed, false);
            struct txn_result result;
            txns_add(&history, wrong[i].text);
            txn_check(&history, wrong[i].weakest, NULL, &result);
            if (result.verdict != CHECK_FAIL || result.found[wrong[i].anomaly] == 0)
                fail_msg("seed %d: %s isn't found", (int)seed, wrong[i].text);
            for (int j = 0; j < (int)wrong[i].weakest; j++)
                if (txn_model_implies(wrong[i].weakest, (enum txn_model)j))
                    assert_int_not_equal(result.models[j], CHECK_FAIL);
            txn_result_free(&result);
            txn_history_free(&history);
        }
}

/* There are enough readers and writers that relays replace the pairwise edges. */
static void unread_appends_follow_all_readers(void **state)
{
    (void)state;
    for (int twice = 0; twice < 2; twice++) {
        struct txn_history history = txns_of("ay1 | ry[1]");
        struct txn_result result;
        char text[32];
        for (int i = 1; i <= 40; i++) {
            snprintf(text, sizeof(text), "rx[]");
            if (i == 7 || (twice && i == 30))
                snprintf(text, sizeof(text), "rx[] ax%d", 100 + i);
            txns_add(&history, text);
        }
        for (int i = 1; i <= 40; i++) {
            snprintf(text, sizeof(text), "ax%d", i);
            txns_add(&history, text);
        }
        for (size_t i = 0; i < history.count; i++) { /* Make them all concurrent. */
            history.txns[i].invoke = 1;
            history.txns[i].end = 2;
        }
        txn_check(&history, TXN_STRICT_SERIALIZABLE, NULL, &result);
        assert_int_equal(result.verdict, twice ? CHECK_FAIL : CHECK_PASS);
        assert_int_equal(result.found[TXN_G2_ITEM], twice);
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

static void memory_and_time_limits_give_unknown_verdicts(void **state)
{
    (void)state;
    atomic_bool stop = true;
    const struct txn_limits limits[] = {{.memory_bytes = 10000}, {.stop = &stop}};
    static const char *const reasons[] = {"ran out of memory", "ran out of time"};
    for (int i = 0; i < 4; i++) {
        struct txn_history history = make(99, i % 2 == 1);
        struct txn_result result;
        txn_check(&history, TXN_SERIALIZABLE, &limits[i / 2], &result);
        assert_int_equal(result.verdict, CHECK_UNKNOWN);
        assert_non_null(strstr(result.reason, reasons[i / 2]));
        txn_result_free(&result);
        txn_history_free(&history);
    }
}

/* Adds a write skew, so that serializability cannot imply snapshot isolation. */
static struct txn_history make_skewed(void)
{
    struct txn_history history = txns_make(&(struct txns_options){.seed = 1,
                                                                  .count = 120,
                                                                  .processes = 5,
                                                                  .keys = 10,
                                                                  .writes_max = 100,
                                                                  .operations_max = 4,
                                                                  .registers = true});
    txns_add(&history, "rx ry wx1 | rx ry wy1");
    return history;
}

static void an_undecided_model_passes_if_a_stronger_model_does(void **state)
{
    (void)state;
    struct txn_history history = make_skewed();
    for (uint64_t effort = 1; effort < 10000000; effort += effort / 4 + 1) {
        struct txn_result result;
        txn_check(&history, TXN_SNAPSHOT_ISOLATION, &(struct txn_limits){.effort = effort},
                  &result);
        if (result.models[TXN_STRONG_SNAPSHOT_ISOLATION] == CHECK_PASS)
            assert_int_equal(result.verdict, CHECK_PASS);
        txn_result_free(&result);
    }
    txn_history_free(&history);
}

static void a_patient_search_exceeds_the_effort_limit(void **state)
{
    (void)state;
    struct txn_history history = make_skewed();
    for (int patient = 0; patient < 2; patient++) {
        struct txn_result result;
        txn_check(&history, TXN_SNAPSHOT_ISOLATION,
                  &(struct txn_limits){.effort = 1, .patient = patient}, &result);
        assert_int_equal(result.verdict, patient ? CHECK_PASS : CHECK_UNKNOWN);
        txn_result_free(&result);
    }
    txn_history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(serial_executions_pass),
        cmocka_unit_test(highly_concurrent_valid_histories_never_fail),
        cmocka_unit_test(long_sessions_without_times_are_ordered),
        cmocka_unit_test(each_anomaly_is_found_among_many_transactions),
        cmocka_unit_test(unread_appends_follow_all_readers),
        cmocka_unit_test(memory_and_time_limits_give_unknown_verdicts),
        cmocka_unit_test(an_undecided_model_passes_if_a_stronger_model_does),
        cmocka_unit_test(a_patient_search_exceeds_the_effort_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
