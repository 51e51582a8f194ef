/* Tests `recovers within 3s` on three restarts that are 2 s apart, and that usually take 1.9 s. */
#include "tests/lib/test.h"

#include <string.h>

#include "tests/unit/chaos/check/lib_service.h"

enum { STEPS = 3, FIRST_MS = 4000, GAP_MS = 2000, START_MS = 1900, END_MS = 18000 };

static struct scenario {
    const char *name;
    uint64_t from_ms, until_ms; /* The victims refuse writes in this time. */
    uint64_t stopped_ms;        /* Each node is down for this long before its restart. */
    bool repeats_node;
    bool fails, is_unknown;
    node_set victims;   /* The default is all nodes. */
    uint64_t start_ms;  /* The default is START_MS. */
    bool stays_unready; /* n1 counts as starting until the last step. */
    const char *summary;
} scenarios[] = {
    {"each node is down in turn", .fails = false},
    {"a short outage spans a step", 6300, 8800, .fails = false},
    {"an outage spans all steps", 4000, 10000, .fails = true},
    {"an outage begins between two steps", 6500, 10500, .fails = true},
    {"the same node restarts again", 4000, 10000, .repeats_node = true},
    {"an outage spans stops", 4000, 10000, .stopped_ms = 500, .fails = true},
    {"the stops do not count", 4000, 8000, .stopped_ms = 500},
    {"an upgraded node waits for all others", 4000, 9000, .victims = N1, .start_ms = 100,
     .fails = true, .summary = "n1 acknowledged no write from 4."},
    {"an upgraded node is not ready until the last step", 4000, 9000, .victims = N1,
     .start_ms = 100, .stays_unready = true, .fails = true, .summary = "n1 acknowledged no write"},
    {"an old node fails until its upgrade", 4000, 8000, .victims = N3, .start_ms = 100,
     .fails = true, .summary = "n3 acknowledged no write"},
    {"one node's short outage spans a step", 4000, 6800, .victims = N1, .start_ms = 100},
    {"a node's own step renews its deadline", 4000, 8500, .victims = N2, .start_ms = 100},
    {"slow starts may explain one node's outage", 4000, 9000, .victims = N1, .is_unknown = true,
     .summary = "the later steps may be the cause"},
    {"stops may explain one node's outage", 4000, 10000, .victims = N1, .stopped_ms = 1500,
     .is_unknown = true, .summary = "the later steps may be the cause"},
};

static struct check_period *begin_period(struct check_timeline *timeline, uint64_t at_ns,
                                         node_set down)
{
    struct check_period *period = &timeline->periods[timeline->count];
    if (timeline->count++)
        period[-1].end_ns = at_ns;
    *period = (struct check_period){.begin_ns = at_ns,
                                    .end_ns = END_MS * NS_PER_MS,
                                    .alive = ALL_NODES & ~down,
                                    .majority = ALL_NODES & ~down,
                                    .faulty = down != 0,
                                    .only_nodes = true,
                                    .undisturbed = true};
    return period;
}

static void check_scenario(void **state)
{
    const struct scenario *scenario = *state;
    const struct experiment_expectation recovers = {.kind = EXPECT_RECOVERS,
                                                    .within_ns = 3 * NS_PER_S};
    struct check_period periods[1 + 3 * STEPS];
    uint64_t start_ms = scenario->start_ms ?: START_MS;
    struct service_run run;
    service_begin(&run, FIRST_MS, END_MS);
    run.timeline.periods = periods;
    run.timeline.count = 0;
    begin_period(&run.timeline, 0, 0);
    for (size_t i = 0; i < STEPS; i++) {
        node_set node = scenario->repeats_node ? N1 : node_set_of(i);
        uint64_t at_ms = FIRST_MS + i * GAP_MS;
        struct check_period *stop = begin_period(&run.timeline, at_ms * NS_PER_MS - 1, node);
        stop->planned = scenario->stopped_ms ? CHECK_UNPLANNED : CHECK_PLANNED_RESTART;
        struct check_period *start =
            begin_period(&run.timeline, (at_ms + scenario->stopped_ms) * NS_PER_MS, node);
        start->restarting = node;
        start->only_restarting = true;
        begin_period(&run.timeline, (at_ms + start_ms) * NS_PER_MS, 0);
        service_fail(&run, node, BOTH, at_ms, at_ms + start_ms, 1, 1);
    }
    for (size_t i = 2; scenario->stays_unready && i + 1 < run.timeline.count; i++) {
        periods[i].alive &= ~(node_set)N1;
        periods[i].restarting |= N1;
    }
    service_fail(&run, scenario->victims ?: ALL_NODES, WRITES, scenario->from_ms,
                 scenario->until_ms, 1, 1);
    enum check_verdict otherwise = scenario->is_unknown ? CHECK_UNKNOWN : CHECK_PASS;
    if (service_check(&run, &recovers) != (scenario->fails ? CHECK_FAIL : otherwise))
        fail_msg("%s", run.result.summary);
    if (scenario->fails || scenario->is_unknown)
        assert_non_null(
            strstr(run.result.summary, scenario->summary ?: "no node acknowledged a write from"));
    history_free(&run.history);
}

int main(void)
{
    struct CMUnitTest tests[sizeof(scenarios) / sizeof(scenarios[0])];
    for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
        tests[i] =
            (struct CMUnitTest){scenarios[i].name, check_scenario, .initial_state = &scenarios[i]};
    return cmocka_run_group_tests_name("rollout", tests, NULL, NULL);
}
