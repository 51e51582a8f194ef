/* These tests cover the time limits of a sweep. */
#include "tests/lib/test.h"

#include "chaos/sweep/limits.h"

static void a_deadline_limits_only_the_recovery_from_a_point(void **state)
{
    static struct sweep_result result;
    static struct sweep_options options;
    (void)state;
    result.options = &options;
    result.timeouts_ns[SWEEP_COMMAND] = 5 * NS_PER_S;
    assert_int_equal(sweep_find_recovery_ns(&result, SWEEP_WAIT_AT_POINT), 90 * NS_PER_S);
    options.timeout_ns = 5 * NS_PER_S;
    assert_int_equal(sweep_find_recovery_ns(&result, SWEEP_WAIT_AT_POINT), 5 * NS_PER_S);
    assert_int_equal(sweep_find_recovery_ns(&result, SWEEP_WAIT_IN_FULL), 90 * NS_PER_S);
    assert_int_equal(sweep_find_suspicion_ns(&result, 0), 12 * NS_PER_S);
    assert_int_equal(sweep_find_suspicion_ns(&result, 20 * NS_PER_S), 40 * NS_PER_S);
    options.recovery_ns = NS_PER_S;
    assert_int_equal(sweep_find_recovery_ns(&result, SWEEP_WAIT_AT_POINT), NS_PER_S);
    assert_int_equal(sweep_find_recovery_ns(&result, SWEEP_WAIT_IN_FULL), NS_PER_S);
    assert_int_equal(sweep_find_suspicion_ns(&result, 0), NS_PER_S);
}

static void every_schedule_leaves_time_for_a_run_after_the_reset(void **state)
{
    const uint64_t end_ns = NS_PER_S + SWEEP_FINAL_NS;
    (void)state;
    for (uint64_t seconds = 0; seconds <= 12; seconds++) {
        uint64_t run_ns = seconds * NS_PER_S;
        struct sweep_schedule schedule = sweep_schedule_plan(NS_PER_S, run_ns, seconds % 2);
        for (size_t i = 1; i < SWEEP_STAGES; i++)
            assert_in_range(schedule.ends_ns[i], schedule.ends_ns[i - 1], end_ns);
        assert_compare(schedule.ends_ns[SWEEP_STAGE_RESET] + run_ns, <=, end_ns);
        assert_false(sweep_schedule_allows(&schedule, SWEEP_STAGE_RECOVERY, end_ns + 1));
    }
}

static void only_a_failing_command_postpones_the_later_stages(void **state)
{
    struct sweep_schedule schedule = sweep_schedule_plan(0, 0, true), unlimited = {0};
    uint64_t late_ns = schedule.ends_ns[SWEEP_STAGE_LEAK] + 5 * NS_PER_S;
    (void)state;
    sweep_schedule_end_stage(&schedule, SWEEP_STAGE_LEAK, late_ns, 0);
    assert_int_equal(schedule.ends_ns[SWEEP_STAGE_RECOVERY], SWEEP_FINAL_NS);
    sweep_schedule_end_stage(&schedule, SWEEP_STAGE_LEAK, late_ns, 9 * NS_PER_S);
    assert_int_equal(schedule.ends_ns[SWEEP_STAGE_RECOVERY], SWEEP_FINAL_NS + 5 * NS_PER_S);
    sweep_schedule_end_stage(&unlimited, SWEEP_STAGE_LEAK, late_ns, late_ns);
    assert_true(sweep_schedule_allows(&unlimited, SWEEP_STAGE_RECOVERY, UINT64_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deadline_limits_only_the_recovery_from_a_point),
        cmocka_unit_test(every_schedule_leaves_time_for_a_run_after_the_reset),
        cmocka_unit_test(only_a_failing_command_postpones_the_later_stages),
    };
    return cmocka_run_group_tests_name("sweep/limits", tests, NULL, NULL);
}
