/* Tests what an inspection counts and decides while a run goes on. */
#include "tests/lib/test.h"

#include "chaos/check/data/interim.h"
#include "proxy/base/monotonic.h"

#define MS(time) ((uint64_t)(time) * NS_PER_MS)

static void add(struct history *history, enum history_function function, int64_t value,
                unsigned at_ms)
{
    bool is_lock = function == HISTORY_ACQUIRE;
    history_add(history, &(struct history_operation){.process = (uint32_t)history->count,
                                                     .client = (uint32_t)history->count,
                                                     .function = function,
                                                     .key = "k1",
                                                     .node = "n1",
                                                     .value = value,
                                                     .hold_ms = is_lock ? 500 : 0,
                                                     .invoke_ns = MS(at_ms),
                                                     .return_ns = MS(at_ms + 10),
                                                     .settled_ns = MS(at_ms + 10)});
}

static void a_counter_is_judged_from_its_opening_total(void **state)
{
    (void)state;
    const struct experiment_workload workload = {
        .kind = EXPERIMENT_COUNTER, .has_opening_total = true, .opening_total = 40};
    const struct check_timeline timeline = {0};
    struct experiment_expectation expectation = {.kind = EXPECT_ADDS_UP};
    struct history history = {0};
    add(&history, HISTORY_ADD, 2, 100);
    add(&history, HISTORY_READ, 42, 200);
    assert_false(interim_has_failed(&expectation, &workload, &history, &timeline));
    add(&history, HISTORY_READ, 40, 300);
    assert_true(interim_has_failed(&expectation, &workload, &history, &timeline));
    assert_int_equal(interim_count(&workload, &history, MS(150)).wrong_reads, 1);
    assert_int_equal(interim_count(&workload, &history, MS(150)).answered, 2);
    assert_int_equal(interim_count(&workload, &history, MS(400)).wrong_reads, 0);

    /* A later fault moves the phase, and a total may still settle. */
    expectation.phase = EXPERIMENT_PHASE_AFTER;
    assert_false(interim_has_failed(&expectation, &workload, &history, &timeline));
    expectation = (struct experiment_expectation){.kind = EXPECT_COUNTER_SETTLES};
    assert_false(interim_has_failed(&expectation, &workload, &history, &timeline));
    history_free(&history);
}

static void an_overlap_counts_when_its_second_grant_comes(void **state)
{
    (void)state;
    const struct experiment_workload workload = {.kind = EXPERIMENT_LOCK};
    struct history history = {0};
    add(&history, HISTORY_ACQUIRE, 1, 100);
    add(&history, HISTORY_ACQUIRE, 2, 1000);
    assert_int_equal(interim_count(&workload, &history, 0).overlaps, 0);
    add(&history, HISTORY_ACQUIRE, 3, 1200);
    assert_int_equal(interim_count(&workload, &history, MS(1100)).overlaps, 1);
    assert_int_equal(interim_count(&workload, &history, MS(1300)).overlaps, 0);
    history_free(&history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_counter_is_judged_from_its_opening_total),
        cmocka_unit_test(an_overlap_counts_when_its_second_grant_comes),
    };
    return cmocka_run_group_tests_name("interim", tests, NULL, NULL);
}
