/* Tests which requests prove a finding, how they read, and to which fault it belongs. */
#include "tests/lib/test.h"

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/data/lock.h"
#include "chaos/check/data/unique_keys.h"
#include "chaos/check/origins.h"
#include "chaos/check/proof_words.h"
#include "chaos/history/txn.h"
#include "tests/unit/chaos/check/lib_history.h"

#define MS(count) ((uint64_t)(count) * NS_PER_MS)

static void add_request(struct history *history, enum history_function function, int64_t value,
                        uint64_t at_ms)
{
    add(history, (uint32_t)history->count, function, HISTORY_OK, HISTORY_NIL, value, MS(at_ms),
        MS(at_ms + 2));
}

static void assert_proof(const struct history *history, struct check_result *result,
                         const char *expected)
{
    struct text lines = {0};
    proof_complete(&result->proof, history, result->evidence, result->evidence_count);
    for (size_t i = 0; i < result->proof.count; i++) {
        proof_words_append(&result->proof.items[i], history, &(struct proof_names){.prefix = "p"},
                           &lines);
        text_append(&lines, "\n");
    }
    assert_string_equal(text_get(&lines), expected);
    text_free(&lines);
}

static void an_observation_supplements_the_evidence_in_the_order_of_time(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_result result = {.evidence = {1, 0}, .evidence_count = 2};
    add(&history, 0, HISTORY_CAS, HISTORY_MISMATCH, 3, 4, MS(10), MS(2010));
    add_request(&history, HISTORY_READ, HISTORY_NIL, 30);
    proof_add_observation(&result.proof, "", MS(20), "the command printed '%s'", "7");
    assert_proof(&history, &result,
                 "cas pk1 from 3 to 4: found another value after 2.00 s\n"
                 "the command printed '7'\n"
                 "read pk1: returned nothing after 2 ms\n");
    history_free(&history);
}

static void the_earliest_repeated_id_is_the_proof(void **state)
{
    (void)state;
    static const int64_t ids[] = {1, 9, 9, 1};
    struct history history = {0};
    struct check_result result = {0};
    for (size_t i = 0; i < 4; i++)
        add_request(&history, HISTORY_GENERATE, ids[i], 100 * i);
    check_unique(&history, &result);
    assert_int_equal(result.violation.at_ns, MS(202));
    assert_proof(&history, &result,
                 "generate: returned 9 after 2 ms\ngenerate: returned 9 after 2 ms\n");
    history_free(&history);
}

static void the_earliest_token_that_did_not_rise_is_the_proof(void **state)
{
    (void)state;
    static const int64_t tokens[] = {1, 5, 5, 6, 1};
    struct history history = {0};
    struct check_result result = {0};
    for (uint32_t i = 0; i < 5; i++) {
        add(&history, i, HISTORY_ACQUIRE, HISTORY_OK, tokens[i], i + 1, MS(100 * i),
            MS(100 * i + 2));
        add_request(&history, HISTORY_RELEASE, i + 1, 100 * i + 50);
    }
    check_lock_history(&history, false, 0, &result);
    assert_proof(&history, &result,
                 "acquire pk1 for owner 2: granted with the token 5 after 2 ms\n"
                 "acquire pk1 for owner 3: granted with the token 5 after 2 ms\n");
    history_free(&history);
}

static void a_wrong_counter_shows_the_last_right_read_and_the_changes_since(void **state)
{
    (void)state;
    struct history history = {0};
    struct check_result result = {0};
    add_request(&history, HISTORY_ADD, 2, 0);
    add_request(&history, HISTORY_READ, 2, 10);
    add_request(&history, HISTORY_ADD, 3, 20);
    add_request(&history, HISTORY_READ, 8, 30);
    add_request(&history, HISTORY_READ, 99, 40);
    check_counter_history(&history, 0, &result);
    assert_int_equal(result.violation.at_ns, MS(32));
    assert_proof(&history, &result,
                 "read pk1: returned 2 after 2 ms\nadd 3 to pk1: acknowledged after 2 ms\n"
                 "read pk1: returned 8 after 2 ms\n");
    history_free(&history);
}

/* n1 is cut off from 10 s to 15 s. The second fault lasts from 25 s to 30 s. */
static struct check_timeline make_timeline(struct check_period periods[5], bool kills)
{
    static const uint64_t times_ms[] = {0, 10000, 15000, 25000, 30000, 40000};
    for (size_t i = 0; i < 5; i++)
        periods[i] = (struct check_period){.begin_ns = MS(times_ms[i]),
                                           .end_ns = MS(times_ms[i + 1]),
                                           .alive = i == 3 && kills ? 6 : 7,
                                           .faulty = i % 2,
                                           .partitioned = i == 1 || (i == 3 && !kills)};
    return (struct check_timeline){.periods = periods, .count = 5};
}

static void a_request_belongs_to_the_fault_that_it_meets_or_follows(void **state)
{
    (void)state;
    static const uint64_t harmed_ms[] = {1000, 9800, 14900, 20000, 24800, 39000};
    struct check_period periods[5];
    struct check_origins origins = {0};
    make_timeline(periods, false);
    for (size_t i = 0; i < sizeof(harmed_ms) / sizeof(harmed_ms[0]); i++)
        origins_add(&origins, periods, 5, MS(harmed_ms[i]));
    assert_int_equal(origins.count, 2);
    assert_int_equal(origins.items[0].fault_ns, MS(10000));
    assert_int_equal(origins.items[0].count, 4);
    assert_int_equal(origins.items[1].fault_ns, MS(25000));
    assert_int_equal(origins.items[1].count, 2);
}

static void a_loss_that_shows_late_belongs_to_the_fault_that_doomed_the_writes(void **state)
{
    (void)state;
    static const struct {
        bool kills;
        uint64_t first_ms, last_ms, dated_ms;
        uint64_t healed_ms, seen_ms; /* Unless these are 0, they replace 15 s and 24.9 s. */
        bool are_stale;
    } cases[] = {
        {true, 10000, 24500, 10002, 0, 0, false},  /* The losses begin with the partition. */
        {true, 13000, 18000, 13002, 0, 0, false},  /* The newest writes before the kill survive. */
        {true, 16000, 28000, 16002, 0, 0, false},  /* They follow the heal, and outlast the kill. */
        {false, 13000, 24500, 13002, 0, 0, false}, /* A partition destroys no data. */
        {true, 13000, 24500, 25000, 0, 0, false}, /* The kill has destroyed all since a snapshot. */
        {true, 0, 24500, 25000, 0, 0, false},     /* It has destroyed everything. */
        {false, 23000, 24500, 25000, 0, 0, false},        /* A lagging replica has taken over. */
        {true, 25000, 33000, 10000, 24000, 32000, false}, /* The old leader has just returned. */
        {true, 25000, 29500, 25000, 24000, 0, false}, /* Writes are dropped while a node is down. */
        {true, 25000, 29500, 25002, 24000, 32000, true}, /* A cache misses invalidations. */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct check_period periods[5];
        struct check_timeline timeline = make_timeline(periods, cases[i].kills);
        struct check_audit audit = {.keys = {.lost = 1,
                                             .losses = {.seen_ns = MS(cases[i].seen_ms ?: 24900),
                                                        .are_stale = cases[i].are_stale}}};
        struct history history = {0};
        struct check_result result = {0};
        timeline.audit = &audit;
        periods[1].end_ns = periods[2].begin_ns = MS(cases[i].healed_ms ?: 15000);
        for (uint64_t at_ms = 0; at_ms < 40000; at_ms += 500) {
            add_request(&history, HISTORY_WRITE, (int64_t)at_ms + 1, at_ms);
            history.operations[history.count - 1].is_lost =
                cases[i].first_ms <= at_ms && at_ms <= cases[i].last_ms;
        }
        const struct experiment_expectation expectation = {.kind = EXPECT_LOST, .at_most = true};
        struct checker checker = checker_begin(&expectation, &history, &timeline);
        checker.result = &result;
        unique_keys_check_lost(&checker);
        assert_int_equal(result.violation.at_ns, MS(cases[i].dated_ms));
        history_free(&history);
    }
}

static void a_request_has_the_names_and_numbers_that_the_server_got(void **state)
{
    (void)state;
    char ann[] = "ann", bob[] = "bob", *accounts[] = {ann, bob};
    struct txn_history txns = {.balances = true};
    const struct history history = {.txns = &txns};
    struct proof_item item = {.is_request = true,
                              .request = {.function = HISTORY_CAS,
                                          .key = "k1",
                                          .expected = 3,
                                          .value = 4,
                                          .outcome = HISTORY_UNKNOWN,
                                          .timed_out = true,
                                          .settled_ns = MS(200)}};
    struct text words = {0};
    proof_words_append(&item, &history, &(struct proof_names){.offset = 100}, &words);
    assert_string_equal(
        text_get(&words),
        "cas from 103 to 104: unknown outcome, because Sever stopped waiting after 200 ms");
    text_clear(&words);
    txn_begin(&txns, &(struct txn){0});
    txn_add(&txns, &(struct txn_operation){
                       .key = txn_key(&txns, "k2"), .length = TXN_WRITES, .value = -5});
    txn_add(&txns,
            &(struct txn_operation){.key = txn_key(&txns, "k1"), .length = TXN_WRITES, .value = 5});
    item.request = (struct history_operation){.function = HISTORY_TXN, .outcome = HISTORY_OK};
    proof_words_append(&item, &history,
                       &(struct proof_names){.accounts = accounts, .account_count = 2}, &words);
    assert_string_equal(text_get(&words), "transfer 5 from bob to ann: acknowledged");
    text_free(&words);
    txn_history_free(&txns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_observation_supplements_the_evidence_in_the_order_of_time),
        cmocka_unit_test(the_earliest_repeated_id_is_the_proof),
        cmocka_unit_test(the_earliest_token_that_did_not_rise_is_the_proof),
        cmocka_unit_test(a_wrong_counter_shows_the_last_right_read_and_the_changes_since),
        cmocka_unit_test(a_request_belongs_to_the_fault_that_it_meets_or_follows),
        cmocka_unit_test(a_loss_that_shows_late_belongs_to_the_fault_that_doomed_the_writes),
        cmocka_unit_test(a_request_has_the_names_and_numbers_that_the_server_got),
    };
    return cmocka_run_group_tests_name("check/proof", tests, NULL, NULL);
}
