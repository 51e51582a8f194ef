/* Tests "at most one leader" on two nodes. The run lasts 18 s, with a fault from 5 s to 12 s. */
#include "tests/lib/test.h"

#include "chaos/check/finding.h"
#include "chaos/experiment/workload.h"
#include "proxy/base/monotonic.h"

#define SPAN(node, from_ms, until_ms, leads)                                                       \
    {NS_PER_MS * (from_ms), NS_PER_MS * (until_ms), node, leads, ""}
#define LEADS(...) SPAN(__VA_ARGS__, true)
#define FOLLOWS(...) SPAN(__VA_ARGS__, false)
#define EXPECT(verdict, phase, within_ms, ...)                                                     \
    assert_int_equal(evaluate(EXPERIMENT_PHASE_##phase, within_ms,                                 \
                              (struct check_role_span[SPANS]){__VA_ARGS__}),                       \
                     verdict)

enum { SPANS = 4 };
static struct check_period periods[3];
static bool has_default_deadline;

static int reset_periods(void **state)
{
    static const uint64_t times_s[] = {0, 5, 12, 18};
    (void)state;
    has_default_deadline = false;
    for (size_t i = 0; i < 3; i++)
        periods[i] = (struct check_period){times_s[i] * NS_PER_S, times_s[i + 1] * NS_PER_S,
                                           .faulty = i == 1, .alive = node_set_all(2)};
    return 0;
}

static enum check_verdict evaluate(enum experiment_phase phase, uint64_t within_ms,
                                   const struct check_role_span *spans)
{
    static const char names[2][RULESET_NAME_MAX] = {"n1", "n2"};
    struct experiment_expectation expectation = {.kind = EXPECT_SINGLE_LEADER,
                                                 .phase = phase,
                                                 .within_ns = within_ms * NS_PER_MS,
                                                 .has_default_deadline = has_default_deadline};
    struct check_timeline timeline = {.periods = periods,
                                      .count = 3,
                                      .nodes = names,
                                      .node_count = 2,
                                      .role_spans = spans,
                                      .role_span_count = SPANS};
    struct check_run run = {&(struct experiment_workload){.is_absent = true}, &(struct history){0},
                            &timeline};
    struct check_result result;
    check_evaluate(&expectation, &run, CHECK_RUN_COMPLETE, NULL, &result);
    return result.verdict;
}

static void a_handover_passes(void **state)
{
    (void)state;
    EXPECT(CHECK_PASS, ALL, 0, LEADS(0, 0, 6000), FOLLOWS(0, 6300, 18000), FOLLOWS(1, 0, 5700),
           LEADS(1, 6000, 18000));
}

static void an_overlap_counts_only_in_its_phase_and_beyond_its_tolerance(void **state)
{
    (void)state;
#define SPLIT_BRAIN                                                                                \
    LEADS(0, 0, 18000), FOLLOWS(1, 0, 5900), LEADS(1, 6000, 12400), FOLLOWS(1, 12500, 18000)
    EXPECT(CHECK_FAIL, ALL, 6399, SPLIT_BRAIN);
    EXPECT(CHECK_PASS, ALL, 6400, SPLIT_BRAIN);
    EXPECT(CHECK_PASS, BEFORE, 0, SPLIT_BRAIN);
    EXPECT(CHECK_FAIL, DURING, 0, SPLIT_BRAIN);
    EXPECT(CHECK_FAIL, AFTER, 399, SPLIT_BRAIN);
    EXPECT(CHECK_PASS, AFTER, 400, SPLIT_BRAIN);
}

static void a_paused_leader_is_blamed_only_after_it_has_run(void **state)
{
    (void)state;
    periods[1].alive = node_set_of(1);
    EXPECT(CHECK_PASS, ALL, 0, LEADS(0, 0, 12200), FOLLOWS(0, 12300, 18000), FOLLOWS(1, 0, 5900),
           LEADS(1, 6000, 18000));
    EXPECT(CHECK_FAIL, ALL, 0, LEADS(0, 0, 12300), FOLLOWS(0, 12400, 18000), FOLLOWS(1, 0, 5900),
           LEADS(1, 6000, 18000));
}

static void a_change_of_the_faults_does_not_interrupt_an_overlap(void **state)
{
    (void)state;
    periods[1].changing = true;
    EXPECT(CHECK_FAIL, ALL, 6399, SPLIT_BRAIN);
}

static void a_node_that_the_policy_restarts_needs_no_role(void **state)
{
    (void)state;
    periods[1].exit[1] = CHECK_EXIT_RESTARTS;
    EXPECT(CHECK_PASS, ALL, 0, LEADS(0, 0, 18000), FOLLOWS(1, 0, 5000), FOLLOWS(1, 12000, 18000));
}

static void a_silent_node_neither_fails_nor_passes(void **state)
{
    (void)state;
    EXPECT(CHECK_UNKNOWN, ALL, 0, LEADS(0, 0, 5000), FOLLOWS(0, 12000, 18000), FOLLOWS(1, 0, 5900),
           LEADS(1, 6000, 18000));
}

static void a_run_that_ends_in_a_tolerated_overlap_does_not_pass(void **state)
{
    (void)state;
    EXPECT(CHECK_UNKNOWN, ALL, 2000, LEADS(0, 0, 17900), FOLLOWS(1, 0, 16900),
           LEADS(1, 17000, 17800));
}

static void a_heal_that_ends_a_tolerated_overlap_prevents_a_pass(void **state)
{
    (void)state;
    periods[1].degraded = true;
    EXPECT(CHECK_UNKNOWN, ALL, 8000, SPLIT_BRAIN);
    periods[1].partitioned = true;
    periods[1].side[0] = CHECK_SIDE_MINORITY;
    EXPECT(CHECK_UNKNOWN, ALL, 8000, SPLIT_BRAIN);
    EXPECT(CHECK_PASS, AFTER, 400, SPLIT_BRAIN);
    EXPECT(CHECK_PASS, ALL, 8000, LEADS(0, 0, 9000), FOLLOWS(0, 9100, 18000), FOLLOWS(1, 0, 5900),
           LEADS(1, 6000, 18000));
}

static void a_partition_without_a_failover_must_outlast_the_tolerance(void **state)
{
    (void)state;
#define NO_FAILOVER                                                                                \
    LEADS(0, 0, 18000), FOLLOWS(1, 0, 900), FOLLOWS(1, 1000, 1900), FOLLOWS(1, 2000, 18000)
    periods[1].partitioned = true;
    for (size_t node = 0; node < 2; node++) {
        periods[1].side[node] = CHECK_SIDE_MINORITY;
        periods[1].side[!node] = CHECK_SIDE_MAJORITY;
        EXPECT(CHECK_UNKNOWN, ALL, 7000, NO_FAILOVER);
        EXPECT(CHECK_PASS, ALL, 6999, NO_FAILOVER);
    }
}

static void a_default_tolerance_is_met_by_a_leader_that_resigns_before_the_heal(void **state)
{
    (void)state;
#define LATE LEADS(0, 0, 9000), FOLLOWS(0, 9100, 18000), FOLLOWS(1, 0, 5900), LEADS(1, 6000, 18000)
    periods[1].partitioned = true;
    periods[1].side[0] = CHECK_SIDE_MINORITY;
    EXPECT(CHECK_FAIL, ALL, 1000, LATE);
    has_default_deadline = true;
    EXPECT(CHECK_PASS, ALL, 1000, LATE);
    EXPECT(CHECK_FAIL, ALL, 1000, SPLIT_BRAIN);
}

static void a_phase_without_a_leader_does_not_pass(void **state)
{
    (void)state;
    EXPECT(CHECK_UNKNOWN, AFTER, 0, LEADS(0, 0, 6000), FOLLOWS(0, 6100, 18000),
           FOLLOWS(1, 0, 18000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_handover_passes, reset_periods),
        cmocka_unit_test_setup(an_overlap_counts_only_in_its_phase_and_beyond_its_tolerance,
                               reset_periods),
        cmocka_unit_test_setup(a_paused_leader_is_blamed_only_after_it_has_run, reset_periods),
        cmocka_unit_test_setup(a_change_of_the_faults_does_not_interrupt_an_overlap, reset_periods),
        cmocka_unit_test_setup(a_node_that_the_policy_restarts_needs_no_role, reset_periods),
        cmocka_unit_test_setup(a_silent_node_neither_fails_nor_passes, reset_periods),
        cmocka_unit_test_setup(a_run_that_ends_in_a_tolerated_overlap_does_not_pass, reset_periods),
        cmocka_unit_test_setup(a_heal_that_ends_a_tolerated_overlap_prevents_a_pass, reset_periods),
        cmocka_unit_test_setup(a_partition_without_a_failover_must_outlast_the_tolerance,
                               reset_periods),
        cmocka_unit_test_setup(a_default_tolerance_is_met_by_a_leader_that_resigns_before_the_heal,
                               reset_periods),
        cmocka_unit_test_setup(a_phase_without_a_leader_does_not_pass, reset_periods),
    };
    return cmocka_run_group_tests_name("overlap", tests, NULL, NULL);
}
