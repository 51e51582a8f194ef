/* Tests whether a fault was long enough for a bound on staleness. n1 acknowledges a write every
 * 100 ms, and n2 is read just after each. The run lasts 20 s, with a fault from 8 s to 10 s. */
#include "tests/lib/test.h"

#include "tests/unit/chaos/check/lib_expectation.h"

enum { BEGIN = 80, END = 100, LAST = 200 }; /* in steps of 100 ms */
enum replica { KEEPS_UP, LAGS, FREEZES, FREEZES_AND_REFUSES };
#define STEP_NS (100 * NS_PER_MS)

static void record(struct history *history, enum replica replica)
{
    for (int64_t step = 1; step < LAST; step++) {
        uint64_t at_ns = (uint64_t)step * STEP_NS;
        bool is_cut_off = replica >= FREEZES && step >= BEGIN && step < END;
        struct history_operation write = {.function = HISTORY_WRITE,
                                          .key = "k1",
                                          .node = "n1",
                                          .value = step,
                                          .invoke_ns = at_ns,
                                          .return_ns = at_ns + 1,
                                          .settled_ns = at_ns + 1};
        struct history_operation read = {.process = 1,
                                         .client = 1,
                                         .function = HISTORY_READ,
                                         .key = "k1",
                                         .node = "n2",
                                         .value = is_cut_off ? BEGIN - 1 : step,
                                         .invoke_ns = at_ns + 2,
                                         .return_ns = at_ns + 3,
                                         .settled_ns = at_ns + 3};
        if (replica == LAGS && step > 3)
            read.value = step - 3;
        if (is_cut_off && replica == FREEZES_AND_REFUSES && step > BEGIN + 5)
            read.outcome = HISTORY_FAIL;
        history_add(history, &write);
        history_add(history, &read);
    }
}

static enum check_verdict evaluate(enum replica replica, uint64_t within_s, bool is_partition)
{
    static const char names[2][RULESET_NAME_MAX] = {"n1", "n2"};
    struct check_period periods[] = {{.end_ns = BEGIN * STEP_NS},
                                     {.begin_ns = BEGIN * STEP_NS,
                                      .end_ns = END * STEP_NS,
                                      .faulty = true,
                                      .partitioned = is_partition,
                                      .degraded = !is_partition},
                                     {.begin_ns = END * STEP_NS, .end_ns = LAST * STEP_NS}};
    struct history history = {0};
    struct check_result result;
    record(&history, replica);
    check_expectation(
        &(struct experiment_expectation){.kind = EXPECT_BEHIND, .within_ns = within_s * NS_PER_S},
        &history,
        &(struct check_timeline){.periods = periods, .count = 3, .nodes = names, .node_count = 2},
        &result);
    history_free(&history);
    return result.verdict;
}

static void a_heal_that_ends_the_staleness_prevents_a_pass(void **state)
{
    (void)state;
    assert_int_equal(evaluate(FREEZES, 5, true), CHECK_UNKNOWN);
    assert_int_equal(evaluate(FREEZES, 5, false), CHECK_UNKNOWN);
    assert_int_equal(evaluate(FREEZES, 1, true), CHECK_FAIL);
}

static void a_node_that_settles_during_the_fault_passes(void **state)
{
    (void)state;
    assert_int_equal(evaluate(KEEPS_UP, 5, true), CHECK_PASS);
    assert_int_equal(evaluate(LAGS, 5, true), CHECK_PASS);
    assert_int_equal(evaluate(FREEZES_AND_REFUSES, 5, true), CHECK_PASS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_heal_that_ends_the_staleness_prevents_a_pass),
        cmocka_unit_test(a_node_that_settles_during_the_fault_passes)};
    return cmocka_run_group_tests_name("staleness", tests, NULL, NULL);
}
