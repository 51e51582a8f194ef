/* An expectation about data cannot pass while a restarted node has shown none of its data. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/coverage/conditions.h"
#include "tests/unit/chaos/check/lib_service.h"

/* n3 is restarted at the heal, and has not responded when the load ends. */
static int begin_run(void **state)
{
    static struct service_run run;
    service_begin(&run, 4000, 10000);
    run.periods[2].alive = N1 | N2;
    run.periods[2].restarting = N3;
    run.periods[2].faulty = run.periods[2].only_restarting = true;
    service_fail(&run, N3, BOTH, HEAL_MS, 10000, 1, 1);
    run.audit.read = N1 | N2;
    *state = &run;
    return 0;
}

static int end_run(void **state)
{
    history_free(&((struct service_run *)*state)->history);
    return 0;
}

static bool is_covered(const struct service_run *run, enum experiment_expectation_kind kind)
{
    struct experiment_expectation expectation = {.kind = kind};
    struct coverage coverage = {
        .checker = checker_begin(&expectation, &run->history, &run->timeline),
        .workload = &(struct experiment_workload){.kind = EXPERIMENT_REGISTER}};
    bool is_met = coverage_fault_was_exercised(&coverage);
    if (!is_met) {
        assert_non_null(strstr(text_get(&coverage.missing), "n3 was still starting"));
        assert_int_equal(coverage.cause, CAUSE_EXPERIMENT);
    }
    text_free(&coverage.evidence);
    text_free(&coverage.missing);
    return is_met;
}

static void only_expectations_about_data_need_the_node(void **state)
{
    assert_false(is_covered(*state, EXPECT_LINEARIZABLE));
    assert_false(is_covered(*state, EXPECT_LOST));
    assert_true(is_covered(*state, EXPECT_NO_CRASH));
}

static void the_audit_may_read_the_node(void **state)
{
    struct service_run *run = *state;
    run->audit.read = ALL_NODES;
    assert_true(is_covered(run, EXPECT_LINEARIZABLE));
}

static void a_final_read_shows_the_data(void **state)
{
    struct service_run *run = *state;
    run->history.final.read = true;
    assert_true(is_covered(run, EXPECT_LOST));
}

static void a_node_without_clients_is_never_read(void **state)
{
    struct service_run *run = *state;
    run->timeline.clientless = N3;
    assert_true(is_covered(run, EXPECT_LINEARIZABLE));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin_run, end_run)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_expectations_about_data_need_the_node),
        TEST(the_audit_may_read_the_node),
        TEST(a_final_read_shows_the_data),
        TEST(a_node_without_clients_is_never_read),
    };
    return cmocka_run_group_tests_name("unseen restarts", tests, NULL, NULL);
}
