/* Tests `recovers within 3s` on three restarts that are 2 s apart, and that each take 1.9 s. */
#include "tests/lib/test.h"

#include <string.h>

#include "tests/unit/chaos/check/lib_service.h"

enum { STEPS = 3, FIRST_MS = 4000, GAP_MS = 2000, START_MS = 1900, END_MS = 18000 };

static struct scenario {
    const char *name;
    uint64_t from_ms, until_ms; /* All nodes refuse writes in this time. */
    uint64_t stopped_ms;        /* Each node is down for this long before its restart. */
    bool repeats_node, is_old;
    bool fails;
} scenarios[] = {
    {"each node is down in turn", .fails = false},
    {"a short outage spans a step", 5000, 7500, .fails = false},
    {"an outage spans all steps", 4000, 10000, .fails = true},
    {"an outage begins between two steps", 6500, 10500, .fails = true},
    {"the same node restarts again", 4000, 10000, .repeats_node = true},
    {"an outage spans stops", 4000, 10000, .stopped_ms = 500, .fails = true},
    {"the stops do not count", 4000, 8000, .stopped_ms = 500},
    {"stops in an older format", 4000, 10000, .stopped_ms = 500, .is_old = true},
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
                                                    .within_ns = 3 * NS_PER_S,
                                                    .predates_life_cycle = scenario->is_old};
    struct check_period periods[1 + 3 * STEPS];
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
        begin_period(&run.timeline, (at_ms + START_MS) * NS_PER_MS, 0);
        service_fail(&run, node, BOTH, at_ms, at_ms + START_MS, 1, 1);
    }
    service_fail(&run, ALL_NODES, WRITES, scenario->from_ms, scenario->until_ms, 1, 1);
    if (service_check(&run, &recovers) != (scenario->fails ? CHECK_FAIL : CHECK_PASS))
        fail_msg("%s", run.result.summary);
    if (scenario->fails)
        assert_non_null(strstr(run.result.summary, "no node acknowledged a write from"));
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
