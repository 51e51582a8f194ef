/* Tests the counters of outcomes that the event log shows. */
#include "tests/lib/test.h"

#include "chaos/workload/workload.h"

/* A declined transfer counts as a response, so its reason must not replace that of a refusal. */
static void a_declined_transfer_keeps_the_last_refusal_reason(void **state)
{
    (void)state;
    struct workload_counts counts = {0};
    workload_count(&counts, &(struct history_operation){.outcome = HISTORY_FAIL,
                                                        .reason = "NOQUORUM n1 is alone"});
    workload_count(&counts,
                   &(struct history_operation){.outcome = HISTORY_MISMATCH, .reason = "declined"});
    assert_int_equal(counts.ok, 1);
    assert_int_equal(counts.refused, 1);
    assert_string_equal(counts.reason, "NOQUORUM");
}

static void a_read_that_timed_out_was_not_refused(void **state)
{
    (void)state;
    struct workload_counts counts = {0};
    workload_count(&counts,
                   &(struct history_operation){.outcome = HISTORY_FAIL, .timed_out = true});
    workload_count(&counts,
                   &(struct history_operation){.outcome = HISTORY_UNKNOWN, .timed_out = true});
    assert_int_equal(counts.timed_out, 1);
    assert_int_equal(counts.unknown, 1);
    assert_int_equal(counts.refused, 0);
}

static void a_long_reason_is_cut_after_a_word(void **state)
{
    (void)state;
    struct workload_counts counts = {0};
    struct history_operation operation = {
        .outcome = HISTORY_FAIL,
        .reason = "Failed to connect to 10.77.0.1 port 8080 after 0 ms: Couldn't connect to it"};
    workload_count(&counts, &operation);
    assert_string_equal(counts.reason, "Failed to connect to 10.77.0.1 port 8080 after 0 ms: ...");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_declined_transfer_keeps_the_last_refusal_reason),
        cmocka_unit_test(a_read_that_timed_out_was_not_refused),
        cmocka_unit_test(a_long_reason_is_cut_after_a_word),
    };
    return cmocka_run_group_tests_name("chaos/workload/counts", tests, NULL, NULL);
}
