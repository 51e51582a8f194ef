#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/run/sim/events.h"
#include "proxy/base/monotonic.h"

#define MS(n) ((n) * NS_PER_MS)
#define START MS(700) /* the start of the workload */

static char names[3][RULESET_NAME_MAX] = {"n1", "n2", "n3"}, leader[] = "role:leader";
static const struct experiment experiment = {
    .duration_ns = MS(2000),
    .cluster = {.nodes = names, .node_count = 3, .leader_line = leader},
    .workload = {.clients = 3, .rate_per_s = 10},
};

static struct history_operation response(uint64_t at_ms, const char *node,
                                         enum history_outcome outcome)
{
    struct history_operation operation = {
        .invoke_ns = START + MS(at_ms - 5), .settled_ns = START + MS(at_ms), .outcome = outcome};
    strncpy(operation.node, node, sizeof(operation.node) - 1);
    strncpy(operation.reason, outcome == HISTORY_FAIL ? "NOQUORUM wait" : "",
            sizeof(operation.reason) - 1);
    return operation;
}

static void expect_event_log(const struct sim_result *result, const char *expected)
{
    struct event_log event_log;
    struct event_printer printer = {.event_log = &event_log, .experiment = &experiment};
    event_log_init(&event_log, NULL);
    run_sim_events_print(&printer, result);
    assert_string_equal(text_get(&event_log.lines), expected);
    event_log_free(&event_log);
}

static void events_are_printed_in_chronological_order(void **state)
{
    (void)state;
    struct sim_result result = {.start_ns = START, .end_ns = START + MS(2000)};
    static struct experiment_step steps[] = {{.action = EXPERIMENT_SPLIT, .name = "brain"},
                                             {.action = EXPERIMENT_HEAL, .name = "brain"}};
    static char split[] = "isolate n1", held[] = "held 12 bytes", heal[] = "heal brain";
    struct nemesis_record records[] = {
        {.step = &steps[0],
         .done_ns = START + MS(500),
         .description = split,
         .proof = NEMESIS_PROVED,
         .proved_ns = START + MS(520),
         .evidence = held},
        {.step = &steps[1], .done_ns = START + MS(900), .description = heal}};
    struct report_role_change roles[] = {
        {.at_ns = MS(300), .node = 0, .role = "leader", .term = "1"},
        {.at_ns = MS(300), .node = 1, .role = "follower", .term = "1"},
        {.at_ns = START + MS(600), .node = 1, .role = "leader", .term = "2"},
        {.at_ns = START + MS(610), .node = 0, .role = "follower", .term = "1"}};
    struct check_period periods[] = {
        {.begin_ns = START, .end_ns = START + MS(500)},
        {.begin_ns = START + MS(500),
         .end_ns = START + MS(900),
         .partitioned = true,
         .side = {CHECK_SIDE_MINORITY, CHECK_SIDE_MAJORITY, CHECK_SIDE_MAJORITY}},
        {.begin_ns = START + MS(900), .end_ns = START + MS(2000)}};
    struct history_operation responses[] = {
        response(100, "n1", HISTORY_OK), response(200, "n2", HISTORY_OK),
        response(650, "n1", HISTORY_FAIL), response(700, "n2", HISTORY_OK)};
    result.history.operations = responses;
    result.history.count = 4;
    result.records = records;
    result.record_count = 2;
    result.roles = roles;
    result.role_count = 4;
    result.periods.items = periods;
    result.periods.count = 3;
    expect_event_log(&result,
                     "           n1 is the leader in term 1\n"
                     "   0.000s  3 clients, 10 operations per second in total, for 2s\n"
                     "   0.000s  counts are operations since the last count (refused: not applied; "
                     "unknown: possibly applied)\n"
                     "   0.500s  isolate n1 (brain)\n"
                     "   0.500s  all nodes: 2 ok\n"
                     "   0.520s  isolate n1: took effect: held 12 bytes\n"
                     "   0.600s  n2 is the leader in term 2\n"
                     "   0.610s  n1 stepped down: its role is follower in term 1\n"
                     "   0.900s  heal brain\n"
                     "   0.900s  minority n1: 0 ok, 1 failed (NOQUORUM); majority n2,n3: 1 ok\n");
}

static void roles_are_printed_even_if_the_workload_never_started(void **state)
{
    (void)state;
    struct report_role_change role = {.at_ns = MS(300), .node = 2, .role = "leader", .term = "1"};
    struct sim_result result = {.roles = &role, .role_count = 1};
    expect_event_log(&result, "           n3 is the leader in term 1\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(events_are_printed_in_chronological_order),
        cmocka_unit_test(roles_are_printed_even_if_the_workload_never_started),
    };
    return cmocka_run_group_tests_name("sim_events", tests, NULL, NULL);
}
