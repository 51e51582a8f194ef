/* Tests the counter checker. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_expectation.h"

/* `value` is the amount added or the value read. */
static void take(struct history *history, enum history_function function, int64_t value,
                 enum history_outcome outcome, uint64_t invoke, uint64_t end)
{
    struct history_operation operation = {.function = function,
                                          .outcome = outcome,
                                          .key = HISTORY_COUNTER_KEY,
                                          .node = "n1",
                                          .value = value,
                                          .invoke_ns = invoke,
                                          .return_ns =
                                              outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : end,
                                          .settled_ns = end};
    history_add(history, &operation);
}

static struct history additions(void)
{
    struct history history = {0};
    take(&history, HISTORY_ADD, 3, HISTORY_OK, 10, 20);
    take(&history, HISTORY_ADD, 5, HISTORY_UNKNOWN, 30, 40); /* may be there from 30 on */
    take(&history, HISTORY_ADD, 100, HISTORY_FAIL, 30, 40);
    take(&history, HISTORY_ADD, 2, HISTORY_OK, 50, 60);
    return history;
}

static void a_read_must_lie_within_the_possible_sums(void **state)
{
    (void)state;
    static const struct {
        uint64_t invoke, end;
        int64_t least, most;
    } reads[] = {{0, 5, 0, 0},   {5, 15, 0, 3},   {21, 25, 3, 3}, {21, 35, 3, 8},
                 {41, 45, 3, 8}, {55, 65, 3, 10}, {70, 80, 5, 10}};
    for (size_t i = 0; i < sizeof(reads) / sizeof(reads[0]); i++) {
        for (int64_t value = -1; value < 12; value++) {
            struct history history = additions();
            struct check_counter result;
            take(&history, HISTORY_READ, value, HISTORY_OK, reads[i].invoke, reads[i].end);
            check_counter(&history, 0, UINT64_MAX, 0, &result);
            bool wrong = value < reads[i].least || value > reads[i].most;
            assert_int_equal(result.reads, 1);
            assert_int_equal(result.wrong, wrong);
            if (wrong) {
                assert_int_equal(result.first, 4);
                assert_int_equal(result.least, reads[i].least);
                assert_int_equal(result.most, reads[i].most);
            }
            history_free(&history);
        }
    }
}

static void reads_outside_the_interval_are_ignored(void **state)
{
    (void)state;
    struct history history = additions();
    struct check_counter result;
    take(&history, HISTORY_READ, 77, HISTORY_OK, 70, 80);
    take(&history, HISTORY_READ, HISTORY_NIL, HISTORY_OK, 0, 1); /* nil is 0 */
    check_counter(&history, 0, 70, 0, &result);
    assert_int_equal(result.reads, 1);
    assert_int_equal(result.wrong, 0);
    assert_int_equal(result.added, 2);
    history_free(&history);
}

/* Replicas get a grace period in which they may lack an addition. */
static void an_addition_may_be_seen_late(void **state)
{
    (void)state;
    struct history history = additions();
    struct check_counter result;
    take(&history, HISTORY_READ, 3, HISTORY_OK, 70, 80);
    check_counter(&history, 0, UINT64_MAX, 0, &result);
    assert_int_equal(result.wrong, 1);
    assert_int_equal(result.furthest, 4);
    assert_int_equal(result.lacked, 2);
    check_counter(&history, 0, UINT64_MAX, 9, &result);
    assert_int_equal(result.wrong, 1);
    check_counter(&history, 0, UINT64_MAX, 10, &result);
    assert_int_equal(result.wrong, 0);
    history_free(&history);
}

/* The addition of 2 is acknowledged at time 60. Reads lack it at 70 and 90, and include it at
 * 95. */
static void the_convergence_time_is_reported(void **state)
{
    (void)state;
    struct history history = additions();
    struct check_counter counter;
    struct check_result result;
    struct check_period fault = {.begin_ns = 5, .end_ns = 75, .faulty = true};
    take(&history, HISTORY_READ, 3, HISTORY_OK, 70, 71);
    take(&history, HISTORY_READ, 3, HISTORY_OK, 90, 91);
    take(&history, HISTORY_READ, 5, HISTORY_OK, 95, 96);
    check_counter(&history, 0, UINT64_MAX, 0, &counter);
    assert_int_equal(counter.late_ns, 30);
    check_expectation(&(struct experiment_expectation){.kind = EXPECT_ADDS_UP,
                                                       .within_ns = 20,
                                                       .phase = EXPERIMENT_PHASE_AFTER},
                      &history, &(struct check_timeline){.periods = &fault, .count = 1}, &result);
    assert_string_equal(
        result.summary,
        "1 read agreed with 2 acknowledged additions; earlier, n1 returned 3 instead of 5; after "
        "the faults, additions were missing for at most 1.5e-08 s");
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_must_lie_within_the_possible_sums),
        cmocka_unit_test(reads_outside_the_interval_are_ignored),
        cmocka_unit_test(an_addition_may_be_seen_late),
        cmocka_unit_test(the_convergence_time_is_reported),
    };
    return cmocka_run_group_tests_name("counter", tests, NULL, NULL);
}
