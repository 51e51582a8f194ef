/* Tests the checkers of locks. Each history is written and read back first. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/lock.h"
#include "proxy/base/monotonic.h"

#define CALL(name, result, lock, owner, begin_ms, end_ms)                                          \
    .function = HISTORY_##name, .outcome = HISTORY_##result, .key = {'k', '0' + (lock)},           \
    .value = (owner), .invoke_ns = (begin_ms) * NS_PER_MS, .settled_ns = (end_ms) * NS_PER_MS
#define GRANT(owner, begin_ms, end_ms, number)                                                     \
    CALL(ACQUIRE, OK, 1, owner, begin_ms, end_ms), .token = (number), .hold_ms = 100
#define FIRST GRANT(1, 0, 10, 5)
#define BUSY CALL(ACQUIRE, MISMATCH, 1, 9, 11, 12)

static const struct scenario {
    enum check_verdict verdict, within_leases;
    const char *summary;
    struct history_operation operations[5];
} scenarios[] = {
    {CHECK_PASS, CHECK_PASS, "rose at 1 change", {{FIRST}, {GRANT(2, 20, 110, 6)}}},
    {CHECK_FAIL, CHECK_FAIL, "two holders for 0.001 s", {{FIRST}, {GRANT(2, 20, 109, 6)}}},
    {CHECK_UNKNOWN, CHECK_UNKNOWN, "no client tried", {{FIRST}, {GRANT(2, 120, 130, 6)}}},
    {CHECK_UNKNOWN, CHECK_UNKNOWN, "no lock was granted", {{BUSY}}},
    /* Other locks and unanswered attempts do not conflict. */
    {CHECK_PASS,
     CHECK_PASS,
     "2 acquisitions",
     {{FIRST},
      {CALL(ACQUIRE, UNKNOWN, 1, 2, 15, 16)},
      {CALL(ACQUIRE, OK, 2, 3, 20, 30), .token = 5}}},
    /* Only the owner's release ends a hold, and it does so when it is sent. */
    {CHECK_PASS,
     CHECK_PASS,
     "no lock had",
     {{FIRST}, {BUSY}, {CALL(RELEASE, UNKNOWN, 1, 1, 20, 90)}, {GRANT(2, 21, 22, 6)}}},
    {CHECK_FAIL,
     CHECK_FAIL,
     "two holders",
     {{FIRST}, {CALL(RELEASE, OK, 1, 3, 15, 16)}, {GRANT(2, 21, 22, 6)}}},
    /* A lease counts from the request, and only a successful renewal extends it. */
    {CHECK_FAIL,
     CHECK_PASS,
     "one of them had run out",
     {{FIRST, .lease_ms = 30},
      {BUSY},
      {CALL(RENEW, UNKNOWN, 1, 1, 20, 21)},
      {GRANT(2, 30, 31, 6)}}},
    {CHECK_FAIL,
     CHECK_FAIL,
     "neither lease",
     {{FIRST, .lease_ms = 30},
      {CALL(RENEW, OK, 1, 1, 20, 21), .lease_ms = 30},
      {GRANT(2, 30, 49, 6)}}},
    {CHECK_PASS,
     CHECK_PASS,
     "no lock had",
     {{FIRST, .lease_ms = 30},
      {BUSY},
      {CALL(RENEW, MISMATCH, 1, 1, 35, 36)},
      {GRANT(2, 40, 41, 6)}}},
    /* Tokens must differ, and must rise unless the requests are concurrent. */
    {CHECK_FAIL, CHECK_FAIL, "did not rise", {{FIRST}, {GRANT(2, 5, 120, 5)}}},
    {CHECK_FAIL,
     CHECK_FAIL,
     "did not rise",
     {{FIRST}, {GRANT(2, 5, 120, 4)}, {GRANT(3, 11, 230, 3)}}},
    {CHECK_PASS, CHECK_PASS, "no lock had", {{FIRST}, {GRANT(2, 5, 120, 4)}}},
    {CHECK_FAIL, CHECK_FAIL, "without a token", {{FIRST}, {GRANT(2, 5, 120, HISTORY_NIL)}}},
    {CHECK_PASS, CHECK_PASS, "no lock had", {{GRANT(1, 0, 10, HISTORY_NIL)}, {BUSY}}},
};

static void read_back(const struct scenario *scenario, struct history *history)
{
    struct history written = {0};
    struct text text = {0};
    struct error error = {0};
    for (uint32_t i = 0; scenario->operations[i].value; i++) {
        history_add(&written, &scenario->operations[i]);
        written.operations[i].process = i;
    }
    history_write(&written, &text);
    assert_int_equal(history_parse(text.data, text.length, "history", history, &error), 0);
    assert_false(history->annotated);
    history_free(&written);
    text_free(&text);
}

static void each_history_gets_its_verdict(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(scenarios) / sizeof(scenarios[0]); i++) {
        struct history history;
        struct check_result strict = {0}, leased = {0};
        read_back(&scenarios[i], &history);
        check_lock_history(&history, false, 0, &strict);
        check_lock_history(&history, true, 0, &leased);
        if (strict.verdict != scenarios[i].verdict ||
            leased.verdict != scenarios[i].within_leases ||
            !strstr(strict.summary, scenarios[i].summary))
            fail_msg("scenario %zu: %s; within leases: %s", i, strict.summary, leased.summary);
        assert_int_equal(strict.evidence_count > 0, strict.verdict == CHECK_FAIL);
        history_free(&history);
    }
}

static void waiting_for_a_held_lock_is_no_outage(void **state)
{
    (void)state;
    struct history history;
    read_back(&scenarios[0], &history);
    history_add_missed(&history, &(struct history_missed){.due_ns = 5 * NS_PER_MS});
    history_add_missed(&history, &(struct history_missed){.due_ns = 50 * NS_PER_MS});
    history_add_missed(
        &history, &(struct history_missed){.due_ns = 60 * NS_PER_MS, .blocked_ns = HISTORY_NEVER});
    history_add_missed(&history, &(struct history_missed){.due_ns = 300 * NS_PER_MS});
    lock_excuse_waiting(&history);
    assert_int_equal(history_count_blocked(&history), 3);
    assert_int_equal(history.missed[1].cause, HISTORY_MISSED_LOCK_BUSY);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_history_gets_its_verdict),
        cmocka_unit_test(waiting_for_a_held_lock_is_no_outage),
    };
    return cmocka_run_group_tests_name("lock", tests, NULL, NULL);
}
