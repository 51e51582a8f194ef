/* Tests the checkers of logs, unique identifiers, echoes and banks. */
#include "tests/unit/chaos/check/lib_lines.h"

#include "chaos/check/data/collections.h"
#include "chaos/history/txn.h"
#include "tests/lib/histories.h"

enum { LINES_MAX = 12 };

struct expected {
    const char *lines[LINES_MAX];
    enum check_verdict verdict;
    const char *summary;
};

static void expect(const struct expected *cases, size_t count,
                   void (*check)(const struct history *history, struct check_result *result))
{
    for (size_t i = 0; i < count; i++) {
        struct history history;
        struct check_result result = {0};
        read_lines(cases[i].lines, &history);
        check(&history, &result);
        assert_string_equal(result.summary, cases[i].summary);
        assert_int_equal(result.verdict, cases[i].verdict);
        assert_int_equal(result.evidence_count > 0, result.verdict == CHECK_FAIL);
        history_free(&history);
    }
}
#define EXPECT(cases, check) expect(cases, sizeof(cases) / sizeof((cases)[0]), check)

#define SENT                                                                                       \
    "0 > send k1 5", "0 < send k1 [0,5]", "0 > send k1 6", "0 < send k1 [1,6]", "0 > send k1 7",   \
        "0 < send k1 [2,7]"

static void a_log_has_one_order(void **state)
{
    (void)state;
    static const struct expected cases[] = {
        {{SENT, "1 > poll k1 0", "1 < poll k1 [[0,5],[1,6],[2,7]]"},
         CHECK_PASS,
         "3 acknowledged messages are in one order; 0 of them were never polled"},
        {{SENT, "1 > poll k1 1", "1 < poll k1 [[1,6]]"}, /* a partial poll */
         CHECK_PASS,
         "3 acknowledged messages are in one order; 2 of them were never polled"},
        {{SENT, "1 > poll k1 0", "1 < poll k1 [[0,5],[2,7]]"},
         CHECK_FAIL,
         "a poll of k1 on n1 skipped 6 at offset 1"},
        {{SENT, "1 > poll k1 0", "1 < poll k1 [[1,6]]"},
         CHECK_FAIL,
         "a poll of k1 on n1 skipped 5 at offset 0"},
        {{SENT, "1 > poll k1 0", "1 < poll k1 [[0,6]]"},
         CHECK_FAIL,
         "offset 0 of k1 is 5 on n0 and 6 on n1"},
        {{SENT, "1 > poll k1 0", "1 < poll k1 [[1,6],[0,5]]"},
         CHECK_FAIL,
         "a poll of k1 on n1 returned offset 0 after offset 1"},
        {{SENT, "1 > poll k1 3", "1 < poll k1 [[3,5]]"},
         CHECK_FAIL,
         "k1 has 5 more often than it was sent: at offsets 0 and 3"},
        {{"0 > send k1 5", "0 < send k1 [1,5]", "0 > send k1 7", "0 < send k1 [0,7]"},
         CHECK_FAIL,
         "k1 has 5 after 7, although it was there before 7 was sent"},
        {{"1 > poll k1 0", "1 < poll k1 [[0,5]]", SENT},
         CHECK_FAIL,
         "offset 0 of k1 has 5, which was only sent later"},
        {{SENT, "1 > poll k1 3", "1 < poll k1 [[3,9]]"},
         CHECK_FAIL,
         "offset 3 of k1 has 9, which was never sent"},
        {{"0 > send k1 5", "0 ! send k1 5", "1 > poll k1 0", "1 < poll k1 [[0,5]]"},
         CHECK_FAIL,
         "offset 0 of k1 has 5, which was refused"},
        {{"0 > send k1 5", "1 > poll k1 0", "1 < poll k1 [[0,5],[1,5]]", "0 ? send k1 5"},
         CHECK_FAIL,
         "k1 has 5 more often than it was sent: at offsets 0 and 1"},
        {{"0 > send k1 5", "0 < send k1 [0,5]", "1 > poll k2 0", "1 < poll k2 [[0,5]]"},
         CHECK_FAIL,
         "offset 0 of k2 has 5, which was never sent"},
        {{"0 > send k1 5", "0 < send k1 [1,5]", "0 > send k2 5", "0 < send k2 [0,5]",
          "1 > poll k2 0", "1 < poll k2 [[0,5]]"}, /* the same value in two logs */
         CHECK_PASS,
         "2 acknowledged messages are in one order; 1 of them were never polled"},
        {{"0 > send k1 5", "0 < send k1 [0,5]", "0 > send k1 5", "0 < send k1 [1,5]",
          "1 > poll k1 0", "1 < poll k1 [[0,5],[1,5]]"},
         CHECK_PASS,
         "2 acknowledged messages are in one order; 0 of them were never polled"},
        {{"0 > send k1 5", "0 < send k1 [null,5]", "0 > send k1 6", "0 < send k1 [null,6]",
          "1 > poll k1 0", "1 < poll k1 [[0,6]]"},
         CHECK_FAIL,
         "k1 lacks 5, which was acknowledged before 6 was sent"},
        {{"0 > send k1 5", "0 < send k1 [null,5]", "0 > send k1 6", "0 < send k1 [null,6]",
          "1 > poll k1 1", "1 < poll k1 [[1,6]]"}, /* 5 may be before it */
         CHECK_PASS,
         "2 acknowledged messages are in one order; 1 of them were never polled"},
        {{"0 > send k1 5", "0 < send k1 [null,5]", "1 > poll k2 0", "1 < poll k2 []"},
         CHECK_UNKNOWN,
         "not tested: no poll returned an acknowledged message"},
    };
    EXPECT(cases, check_offsets);
}

/* This would time out if each poll were compared with every other poll. */
static void many_polls_of_one_message_are_checked_quickly(void **state)
{
    (void)state;
    enum { POLLS = 400000 };
    static const int64_t message[] = {0, 5};
    struct history history = {0};
    struct check_result result = {0};
    struct history_operation send = {
        .function = HISTORY_SEND, .key = "k1", .value = 5, .return_ns = 1};
    struct history_operation poll = {
        .function = HISTORY_POLL, .key = "k1", .invoke_ns = 2, .return_ns = 3};
    history_add(&history, &send);
    for (size_t i = 0; i < POLLS; i++) {
        poll.expected = history_add_list(&history, message, 2);
        history_add(&history, &poll);
    }
    check_offsets(&history, &result);
    assert_string_equal(result.summary,
                        "1 acknowledged messages are in one order; 0 of them were never polled");
    history_free(&history);
}

static void duplicate_ids_are_detected(void **state)
{
    (void)state;
    static const struct expected cases[] = {
        {{"0 > generate k null", "0 < generate k 5", "0 > generate k null", "0 < generate k 6"},
         CHECK_PASS,
         "2 ids were given, none twice"},
        {{"0 > generate k null", "0 < generate k 5", "1 > generate k null", "1 < generate k 5"},
         CHECK_FAIL,
         "1 of 2 ids had been given before, such as 5"},
        {{"0 > generate k null", "0 ? generate k null"},
         CHECK_UNKNOWN,
         "not tested: fewer than two ids were given"},
    };
    EXPECT(cases, check_unique);
}

static void an_echo_must_match_its_request(void **state)
{
    (void)state;
    static const struct expected cases[] = {
        {{"0 > echo k 5", "0 < echo k 5"},
         CHECK_PASS,
         "0 of 1 responses differed from their request"},
        {{"0 > echo k 5", "0 ~ echo k 5"},
         CHECK_FAIL,
         "1 of 1 responses differed from their request"},
        {{"0 > echo k 5", "0 ! echo k 5"}, CHECK_UNKNOWN, "not tested: no request was answered"},
    };
    EXPECT(cases, check_echoes);
}

/* ---- a bank ---------------------------------------------------------------------------------- */

#define TXN(type, value) "{\"process\":0,\"type\":\"" type "\",\"f\":\"txn\",\"value\":" value "}\n"
#define DONE(value) TXN("invoke", value) TXN("ok", value)
#define TRANSFER DONE("[[\"add\",\"k1\",-5],[\"add\",\"k2\",5]]")

static const struct check_bank_rules own_bank = {
    .balance_known = true, .balance = TXN_BALANCE, .named_reads = true};

static void the_total_balance_must_stay_constant(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum check_verdict verdict;
        const char *summary;
    } cases[] = {
        {TRANSFER DONE("[[\"r\",\"k1\",95],[\"r\",\"k2\",105]]"), CHECK_PASS,
         "1 read found a total of 200 during 1 transfer"},
        {TRANSFER DONE("[[\"r\",\"k1\",95],[\"r\",\"k2\",100]]"), CHECK_FAIL,
         "1 of 1 reads did not find a total of 200; the totals range from 195 to 195, and the "
         "worst read found k1 95, k2 100"},
        {TRANSFER DONE("[[\"r\",\"k1\",-5],[\"r\",\"k2\",200]]"), CHECK_FAIL,
         "accounts were overdrawn by 5 in total; 1 of 1 reads did not find a total of 200; the "
         "totals range from 195 to 195, and the worst read found k1 -5, k2 200"},
        {TRANSFER DONE("[[\"r\",\"k1\",-9],[\"r\",\"k2\",209]]")
             DONE("[[\"r\",\"k1\",-5],[\"r\",\"k2\",-7]]"),
         CHECK_FAIL,
         "accounts were overdrawn by 12 in total; 1 of 2 reads did not find a total of 200; the "
         "totals range from -12 to 200, and the worst read found k1 -5, k2 -7"},
        {TRANSFER DONE("[[\"r\",\"k1\",-5],[\"r\",\"k2\",205]]"), CHECK_FAIL,
         "accounts were overdrawn by 5 in total; 1 read found a negative or nil balance; the worst "
         "read found k1 -5, k2 205"},
        {TRANSFER DONE("[[\"r\",\"k1\",9223372036854775807],[\"r\",\"k2\",209]]"), CHECK_FAIL,
         "1 of 1 reads did not find a total of 200; the totals range from 9223372036854775807 to "
         "9223372036854775807, and the worst read found k1 9223372036854775807, k2 209"},
        {TRANSFER DONE("[[\"r\",\"k1\",95]]"), CHECK_UNKNOWN,
         "not checked: 1 read did not ask for each account exactly once"},
        {DONE("[[\"r\",\"k1\",100],[\"add\",\"k1\",-5],[\"add\",\"k2\",5]]")
             DONE("[[\"r\",\"k1\",95],[\"r\",\"k2\",105]]"),
         CHECK_PASS, "1 read found a total of 200 during 1 transfer"},
        {TRANSFER, CHECK_UNKNOWN,
         "not tested: no client read the accounts after a transfer had begun"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct txn_history txns;
        struct check_result result = {0};
        struct error error = {0};
        assert_int_equal(txn_parse(cases[i].text, strlen(cases[i].text), "bank", &txns, &error), 0);
        assert_true(txns.balances);
        check_bank(&txns, &own_bank, &result);
        assert_string_equal(result.summary, cases[i].summary);
        assert_int_equal(result.verdict, cases[i].verdict);
        txn_history_free(&txns);
    }
}

static void the_worst_balances_are_shown(void **state)
{
    (void)state;
#define FOUND(one, two) DONE("[[\"r\",\"k1\"," #one "],[\"r\",\"k2\"," #two "]]")
    static const char text[] =
        TRANSFER FOUND(95, 100) FOUND(50, 100) FOUND(99, 200) FOUND(-9, 209) FOUND(-1, 201);
    struct txn_history txns;
    struct check_result result = {0};
    struct error error = {0};
    assert_int_equal(txn_parse(text, strlen(text), "bank", &txns, &error), 0);
    check_bank(&txns, &own_bank, &result);
    assert_non_null(strstr(result.summary, "the worst read found k1 99, k2 200"));
    const size_t shown[] = {2, 3, 4};
    assert_int_equal(result.evidence_count, 3);
    assert_memory_equal(result.evidence, shown, sizeof(shown));
    txn_history_free(&txns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_log_has_one_order),
        cmocka_unit_test(many_polls_of_one_message_are_checked_quickly),
        cmocka_unit_test(duplicate_ids_are_detected),
        cmocka_unit_test(an_echo_must_match_its_request),
        cmocka_unit_test(the_total_balance_must_stay_constant),
        cmocka_unit_test(the_worst_balances_are_shown),
    };
    return cmocka_run_group_tests_name("log_ids_bank", tests, NULL, NULL);
}
