/* Tests how a failure under thread stalls is sorted into the classes of chaos/verdict/stalls.h. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/check/check.h"
#include "proxy/base/monotonic.h"
#include "tests/unit/chaos/check/lib_expectation.h"
#include "tests/unit/chaos/check/lib_history.h"

enum outcome { STANDS, SLOWNESS, MAY_BE_RACE };
enum { DURATION_MS = 9000, FAULT_MS = 3000, HEAL_MS = 6000, INTERVAL_MS = 20 };

static const char names[][RULESET_NAME_MAX] = {"n1"};
static const struct experiment_expectation available = {.kind = EXPECT_AVAILABILITY,
                                                        .share_ppb = 990000000};

/* The requests fail for half a second from `from_ms` on. Without a reason, they time out. */
static enum outcome classify(const struct experiment_expectation *expectation, const char *reason,
                             uint64_t from_ms)
{
    struct check_period periods[] = {
        {0, FAULT_MS * NS_PER_MS, .alive = 1},
        {FAULT_MS * NS_PER_MS, HEAL_MS * NS_PER_MS, .alive = 1, .faulty = true},
        {HEAL_MS * NS_PER_MS, DURATION_MS * NS_PER_MS, .alive = 1}};
    struct check_timeline timeline = {
        .periods = periods, .count = 3, .nodes = names, .node_count = 1, .has_thread_stalls = true};
    struct history history = {0};
    struct check_result result;
    for (uint64_t ms = 0; ms < DURATION_MS; ms += INTERVAL_MS) {
        bool fails = ms >= from_ms && ms < from_ms + 500;
        add(&history, 1, HISTORY_READ, fails ? HISTORY_FAIL : HISTORY_OK, 0, 1, ms * NS_PER_MS,
            (ms + 10) * NS_PER_MS);
        struct history_operation *operation = &history.operations[history.count - 1];
        operation->timed_out = fails && !*reason;
        snprintf(operation->reason, sizeof(operation->reason), "%s", fails ? reason : "");
    }
    check_expectation(expectation, &history, &timeline, &result);
    assert_int_not_equal(result.verdict, CHECK_PASS);
    assert_true(result.verdict == CHECK_FAIL || result.cause == CAUSE_MACHINE_STALL);
    enum outcome outcome = result.verdict == CHECK_FAIL ? STANDS
                           : result.may_be_race         ? MAY_BE_RACE
                                                        : SLOWNESS;
    check_result_free(&result);
    history_free(&history);
    return outcome;
}

static void an_error_response_stands(void **state)
{
    (void)state;
    assert_int_equal(classify(&available, "HTTP 500", 1000), STANDS);
    assert_int_equal(classify(&available, "page.tmp is gone", 7000), STANDS);
    assert_int_equal(classify(&available, "db:45041 has lost row 4080", 1000), STANDS);
    assert_int_equal(classify(&available, "NOLEADER", 4000), MAY_BE_RACE);
}

static void timeouts_and_late_responses_are_slowness(void **state)
{
    (void)state;
    const struct experiment_expectation fast = {
        .kind = EXPECT_LATENCY, .share_ppb = 990000000, .within_ns = NS_PER_MS};
    assert_int_equal(classify(&available, "", 1000), SLOWNESS);
    assert_int_equal(classify(&available, "HTTP 504", 1000), SLOWNESS);
    assert_int_equal(classify(&available, "etcdserver: request timed out", 1000), SLOWNESS);
    assert_int_equal(classify(&fast, "", DURATION_MS), SLOWNESS);
}

static void a_log_line_is_quoted_and_unknown(void **state)
{
    (void)state;
    struct check_log_search search = {.lines = 1, .matches = 1};
    struct check_timeline timeline = {
        .nodes = names, .log_search = &search, .has_thread_stalls = true};
    struct check_result result;
    text_append(&search.first, "n1/log:1: upstream timed out");
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_LOGS}, &(struct history){0},
                      &timeline, &result);
    assert_int_equal(result.verdict, CHECK_UNKNOWN);
    assert_true(result.may_be_race);
    assert_non_null(strstr(result.summary, "upstream timed out"));
    check_result_free(&result);
    text_free(&search.first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_error_response_stands),
        cmocka_unit_test(timeouts_and_late_responses_are_slowness),
        cmocka_unit_test(a_log_line_is_quoted_and_unknown),
    };
    return cmocka_run_group_tests_name("thread stalls", tests, NULL, NULL);
}
