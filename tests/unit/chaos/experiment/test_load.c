/* Tests how probes, a workload's command, and the options `side` and `failover` are read. */
#include "proxy/base/monotonic.h"
#include "tests/unit/chaos/experiment/refusals.h"

#define HEAD "name: t\ncluster: {nodes: 3, command: x, ports: {client: 1}}\n"
#define CLIENTS(more) "duration: 9s\nworkload: {kind: register, " more "}\n"
#define COMMAND "workload: {command: [x]}\n"

static void a_command_needs_no_duration_system_or_expectation(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(HEAD COMMAND
                           "probes: {a: {shell: x, nodes: n2}}\nexpect: [recovers within 1s]",
                           &experiment, &error),
                     0);
    assert_int_equal(experiment.duration_ns, 600 * NS_PER_S);
    assert_false(experiment.cluster.has_system);
    assert_int_equal(experiment.workload.side, EXPERIMENT_WITH_MAJORITY);
    assert_int_equal(experiment.probes[0].workload.skipped_nodes & 7, 5);
    assert_true(experiment.expectations[0].of_probes);
    assert_true(experiment_expects(&experiment, EXPECT_COMMAND));
    experiment_free(&experiment);
}

static void invalid_probes_and_workloads_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {HEAD COMMAND "expect: [availability at least 9%]", "needs probes"},
        {HEAD COMMAND "expect: [linearizable]", "write 'command succeeds'"},
        {HEAD COMMAND "probes: {a: {shell: x}}\nexpect: [writes wait within 1s]", "needs writes"},
        {HEAD COMMAND "probes: {a: {shell: x, nodes: n9}}", "n9"},
        {HEAD COMMAND "probes: {a: {shell: 'x {key}'}}", "{key}"},
        {HEAD "workload: {command: 'x {address}'}", "belongs to a node"},
        {HEAD "workload: {command: x, side: node}", "has no node of its own"},
        {HEAD CLIENTS("clients: 3, failover: true, side: node") "expect: [linearizable]",
         "has no node of its own"},
        {HEAD CLIENTS("clients: 3") "expect: [probes recover within 1s]", "needs probes"},
        {HEAD CLIENTS("clients: 3") "expect: [command succeeds]",
         "only to a workload with a 'command'"},
        {HEAD CLIENTS("clients: 2") "probes: {a: {shell: x}}\nexpect: [linearizable]",
         "at least 3"},
        {"name: t\ncluster: {nodes: 1, command: x, network: lab}\n" COMMAND, "add 'ports'"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment;
        struct error error = {0};
        if (parse(cases[i][0], &experiment, &error) != -EINVAL ||
            !strstr(error.message, cases[i][1]))
            fail_msg("%s\nhas the error '%s'", cases[i][0], error.message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_needs_no_duration_system_or_expectation),
        cmocka_unit_test(invalid_probes_and_workloads_are_refused),
    };
    return cmocka_run_group_tests_name("load", tests, NULL, NULL);
}
