/* Every expectation must give its violation a time and a node. Each scenario has the same faults:
 * n3 is killed from 2 s to 3 s, which is harmless, and n1 is cut off from 12 s to 18 s. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/check/data/lost_write.h"
#include "chaos/check/finding.h"
#include "chaos/check/liveness/silence.h"
#include "chaos/check/log_search.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/workload.h"
#include "tests/unit/chaos/check/lib_lines.h"
#include "tests/unit/chaos/check/lib_service.h"

#define MS(count) ((uint64_t)(count) * NS_PER_MS)
enum { LINES_MAX = 10, END_MS = 24000 };

static struct service_run run;
static struct check_period periods[5];

static void begin(void)
{
    static const uint64_t times_ms[] = {0, 2000, 3000, 12000, 18000, END_MS};
    service_begin(&run, 1000, END_MS);
    for (size_t i = 0; i < 5; i++) {
        periods[i] = run.periods[i == 3];
        periods[i].begin_ns = MS(times_ms[i]);
        periods[i].end_ns = MS(times_ms[i + 1]);
    }
    periods[1].faulty = true;
    periods[1].alive = N1 | N2;
    run.timeline.periods = periods;
    run.timeline.count = 5;
    run.audit.began_ns = MS(END_MS);
    service_fail(&run, N3, BOTH, 2000, 3000, 1, 1);
}

/* The lines are 100 ms apart, from 13 s on. Process 1 asks n1. n2 is read at the end. */
static void use_lines(const char *const *lines, const int64_t *final, size_t count)
{
    history_free(&run.history);
    read_lines(lines, &run.history);
    for (size_t i = 0; i < run.history.count; i++) {
        struct history_operation *operation = &run.history.operations[i];
        operation->invoke_ns = MS(13000 + 100 * operation->invoke_ns);
        operation->return_ns = operation->settled_ns = MS(13000 + 100 * operation->return_ns);
    }
    run.history.final = (struct history_final){.read = true, .at_ns = MS(END_MS), .node = "n2"};
    run.history.final.values = count ? memory_copy(final, count, sizeof(*final)) : NULL;
    run.history.final.count = count;
}

static void stop_serving(void)
{
    service_fail(&run, N1, BOTH, 12000, END_MS, 1, 1);
    run.audit.service = CHECK_SERVICE_LOST;
}

static void lead_twice(void)
{
    static const struct check_role roles[] = {
        {.at_ns = 1, .node = 0, .leads = true, .term = 1},
        {.at_ns = MS(16000), .node = 1, .leads = true, .term = 1},
        {.at_ns = MS(17000), .node = 2, .term = 9}};
    static const struct check_role_span spans[] = {
        {.begin_ns = 1, .end_ns = MS(END_MS), .node = 0, .leads = true},
        {.begin_ns = MS(16000), .end_ns = MS(END_MS), .node = 1, .leads = true}};
    run.timeline.roles = roles;
    run.timeline.role_count = 3;
    run.timeline.role_spans = spans;
    run.timeline.role_span_count = 2;
}

static void crash_in_loop(void)
{
    static const struct check_crash crash = {
        .at_ns = MS(20000), .node = 1, .what = "exited", .message = "torn", .loop_ns = MS(13000)};
    run.timeline.crashes = &crash;
    run.timeline.crash_count = 1;
    periods[4].exit[1] = CHECK_EXIT_UNEXPECTED;
}

static void fail_elsewhere(void)
{
    static const struct check_step check = {
        .cause = CAUSE_VIOLATION, .end_ns = MS(14000), .evidence = "", .node = 1};
    static const struct check_command command = {.status = 1, .ended_ns = MS(14000)};
    static const struct check_log_search search = {.matches = 1, .node = 1, .at_ns = MS(14000)};
    static const struct check_invariants invariants = {
        .violation = "two leaders", .at_ns = MS(14000), .node = 1};
    run.timeline.checks = &check;
    run.timeline.check_count = 1;
    run.timeline.command = &command;
    run.timeline.last_fault_node = 1;
    run.timeline.log_search = &search;
    run.timeline.invariants = &invariants;
}

static void fall_silent(void)
{
    static struct silence_sample samples[] = {{MS(1000), 1, MS(800)}, {MS(1600), 2, MS(1400)}};
    static struct silence_link links[9] = {[1] = {samples, .count = 2}};
    static const struct silence_network network = {links, .node_count = 3};
    for (size_t i = 0; i < 5; i++)
        periods[i].only_nodes = i != 3;
    run.audit.traffic = &network;
    run.audit.watched_ns = MS(END_MS);
}

static void overdraw(void)
{
#define TXN(ms, type, value)                                                                       \
    "{\"time_ns\":" #ms "000000,\"process\":0,\"type\":\"" type                                    \
    "\",\"f\":\"txn\",\"value\":" value ",\"node\":\"n2\"}\n"
    static const char text[] =
        TXN(13000, "invoke", "[[\"r\",\"k1\",null]]") TXN(13100, "ok", "[[\"r\",\"k1\",-5]]");
    history_free(&run.history);
    assert_int_equal(history_read_run(text, strlen(text), "bank", &run.history, NULL), 0);
    run.history.txns->balances = true;
}

static void grant_twice(void)
{
    history_free(&run.history);
    for (uint32_t i = 0; i < 2; i++) {
        struct history_operation grant = {.client = i,
                                          .process = i,
                                          .function = HISTORY_ACQUIRE,
                                          .key = "k1",
                                          .value = i + 1,
                                          .token = 5,
                                          .hold_ms = 5000,
                                          .invoke_ns = MS(13000 + 500 * i),
                                          .return_ns = MS(13100 + 500 * i)};
        snprintf(grant.node, sizeof(grant.node), "n%u", i + 1);
        history_add(&run.history, &grant);
    }
}

#define STALE_READ                                                                                 \
    "2 > write k1 1", "2 < write k1 1", "2 > write k1 2", "2 < write k1 2", "1 > read k1 null",    \
        "1 < read k1 1"

static void find_anomalies(void)
{
    run.audit.keys.is_audited = true;
    for (size_t kind = 0; kind < ANOMALY_KINDS; kind++)
        run.audit.keys.anomalies[kind] =
            (struct check_anomaly){.count = 1, .node = 1, .at_ns = MS(13000 + kind)};
}

static void find_surplus(void)
{
    run.audit.keys.is_audited = true;
    for (size_t kind = 0; kind < SURPLUS_KINDS; kind++)
        run.audit.keys.surplus[kind] = (struct check_surplus){.checked = 1, .lasting = 1};
    run.audit.began_ns = MS(13000);
}

static void stay_wrong(void)
{
    run.audit.totals = run.audit.invariant = (struct check_settling){
        .state = SETTLING_WRONG, .node = 1, .since_ns = MS(15000), .looked_ns = MS(45000)};
}

static const struct scenario {
    const char *node;
    uint64_t at_ms;
    void (*prepare)(void);
    struct experiment_expectation expectation;
    const char *lines[LINES_MAX];
    int64_t final[2];
} scenarios[EXPERIMENT_EXPECTATIONS] = {
    [EXPECT_LINEARIZABLE] = {"n1", 13500, .lines = {STALE_READ}},
    [EXPECT_WRITE_ORDER] = {"n1", 13500,
                            .lines = {"2 > write k1 1", "2 < write k1 1", "2 > cas k1 [1,2]",
                                      "2 < cas k1 [1,2]", "1 > cas k1 [1,3]", "1 < cas k1 [1,3]"}},
    [EXPECT_FRESH_READS] = {"n2", 13000, .prepare = find_anomalies},
    [EXPECT_APPEAR_ONCE] = {"n1", 13000, .prepare = find_surplus},
    [EXPECT_DELETES_LAST] = {"n1", 13000, .prepare = find_surplus},
    [EXPECT_COMPLETE_LEADER] = {"n2", 13001, .prepare = find_anomalies},
    [EXPECT_AGREEMENT] = {"n2", 13002, .prepare = find_anomalies},
    [EXPECT_MAJORITY_SERVES] = {"n2", 13003, .prepare = find_anomalies},
    [EXPECT_BEHIND] = {"n1", 13500, .lines = {STALE_READ}},
    [EXPECT_TRANSACTIONS] = {"n1", 13500, .expectation.model = "strict-serializable",
                             .lines = {STALE_READ}},
    [EXPECT_LOST] = {"n1", 13100, .expectation.at_most = true,
                     .lines = {"1 > add set 5", "1 < add set 5"}},
    [EXPECT_SEEN] = {"n1", 13300,
                     .lines = {"2 > add set 5", "2 < add set 5", "1 > read set null",
                               "1 < read set []"}},
    [EXPECT_ORDER] = {"n1", 13500,
                      .lines = {"2 > add set 5", "2 < add set 5", "1 > read set null",
                                "1 < read set [5]", "1 > add set 6", "1 < add set 6"},
                      .final = {6, 5}},
    [EXPECT_ADDS_UP] = {"n1", 13300,
                        .lines = {"2 > add counter 5", "2 < add counter 5", "1 > read counter null",
                                  "1 < read counter 9"}},
    [EXPECT_ONCE] = {"n1", 13500,
                     .lines = {"2 > enqueue queue 5", "2 < enqueue queue 5",
                               "2 > dequeue queue null", "2 < dequeue queue 5",
                               "1 > dequeue queue null", "1 < dequeue queue 5"}},
    [EXPECT_OFFSETS] = {"n1", 13300,
                        .lines = {"2 > send k1 5", "2 < send k1 [0,5]", "1 > send k1 6",
                                  "1 < send k1 [0,6]"}},
    [EXPECT_UNIQUE] = {"n1", 13300,
                       .lines = {"2 > generate k1 null", "2 < generate k1 7",
                                 "1 > generate k1 null", "1 < generate k1 7"}},
    [EXPECT_ECHOES] = {"n1", 13100, .lines = {"1 > echo k1 5", "1 ~ echo k1 5"}},
    [EXPECT_BALANCES] = {"n2", 13100, .prepare = overdraw},
    [EXPECT_COUNTER_SETTLES] = {"n2", 15000, .prepare = stay_wrong},
    [EXPECT_BALANCES_SETTLE] = {"n2", 15000, .prepare = stay_wrong},
    [EXPECT_RESTORED] = {"n2", 15000, .prepare = stay_wrong},
    [EXPECT_EXCLUSION] = {"n2", 13600, .prepare = grant_twice},
    [EXPECT_TOKENS] = {"n2", 13600, .prepare = grant_twice},
    [EXPECT_MINORITY_STOPS] = {"n1", 13011, .expectation.within_ns = MS(1000)},
    [EXPECT_WRITES_WAIT] = {"n1", 13041, .expectation.within_ns = MS(1000)},
    [EXPECT_SHUTS_DOWN] = {"n1", 12000, .expectation.within_ns = MS(1000)},
    [EXPECT_RECOVERS] = {"n1", 12040, stop_serving, .expectation.within_ns = MS(1000)},
    [EXPECT_AVAILABILITY] = {"n1", 12010, stop_serving, .expectation.share_ppb = 990000000},
    [EXPECT_LATENCY] = {"n1", 12010, stop_serving,
                        .expectation = {.share_ppb = 990000000, .within_ns = MS(50)}},
    [EXPECT_SERVES_AGAIN] = {"n1", 12010, .prepare = stop_serving},
    [EXPECT_TRAFFIC] = {"n1", 3000, fall_silent,
                        .expectation = {.node = "n1", .within_ns = MS(1000)}},
    [EXPECT_STEPS_DOWN] = {"n1", 12000, lead_twice, .expectation.within_ns = MS(1000)},
    [EXPECT_NEW_LEADER] = {"n1", 12000, lead_twice, .expectation.within_ns = MS(1000)},
    [EXPECT_TERMS] = {"n3", 17000, lead_twice, .expectation.count = 2},
    [EXPECT_ONE_LEADER] = {"n2", 16000, .prepare = lead_twice},
    [EXPECT_SINGLE_LEADER] = {"n1", 16000, .prepare = lead_twice},
    [EXPECT_NO_CRASH] = {"n2", 13000, .prepare = crash_in_loop},
    [EXPECT_COME_BACK] = {"n2", 13000, .prepare = crash_in_loop},
    [EXPECT_CHECKS] = {"n2", 14000, .prepare = fail_elsewhere},
    [EXPECT_COMMAND] = {"n2", 14000, .prepare = fail_elsewhere},
    [EXPECT_LOGS] = {"n2", 14000, .prepare = fail_elsewhere},
    [EXPECT_INVARIANTS] = {"n2", 14000, .prepare = fail_elsewhere},
};

/* Checks the expectation, and ends the run. */
static void assert_violation(const struct experiment_expectation *expectation, const char *node,
                             uint64_t at_ms)
{
    const struct experiment_workload workload = {
        .kind = expectation->kind == EXPECT_LOST ? EXPERIMENT_SET : EXPERIMENT_REGISTER};
    const struct check_run input = {&workload, &run.history, &run.timeline};
    const struct check_violation *found = &run.result.violation;
    check_evaluate(expectation, &input, CHECK_RUN_ONGOING, &(struct check_settings){0},
                   &run.result);
    if (run.result.verdict != CHECK_FAIL || strcmp(found->node, node) != 0 ||
        found->at_ns != MS(at_ms))
        fail_msg("expectation %d is '%s' on '%s' at %.3f s: %s", expectation->kind,
                 check_verdict_name(run.result.verdict), found->node, checker_seconds(found->at_ns),
                 run.result.summary);
    check_result_free(&run.result);
    history_free(&run.history);
}

static void every_expectation_gives_its_violation_a_time_and_a_node(void **state)
{
    (void)state;
    for (enum experiment_expectation_kind kind = 0; kind < EXPERIMENT_EXPECTATIONS; kind++) {
        const struct scenario *scenario = &scenarios[kind];
        struct experiment_expectation expectation = scenario->expectation;
        if (!scenario->node)
            fail_msg("expectation %d needs a scenario in which it fails", kind);
        begin();
        if (scenario->prepare)
            scenario->prepare();
        if (scenario->lines[0])
            use_lines(scenario->lines, scenario->final, scenario->final[0] ? 2 : 0);
        expectation.kind = kind;
        assert_violation(&expectation, scenario->node ?: "", scenario->at_ms);
    }
}

static void a_lost_write_is_dated_by_the_fault_after_it_was_last_seen(void **state)
{
    (void)state;
    static const struct {
        const char *lines[LINES_MAX];
        uint64_t at_ms;
    } cases[] = {
        {{"2 > add set 5", "2 < add set 5"}, 13150},
        {{"2 > add set 5", "2 < add set 5", "2 > add set 6", "2 < add set 6"}, 20000},
        {{"2 > add set 5", "2 < add set 5", "2 > read set null", "2 < read set [5]"}, 20000},
        {{"2 > add set 5", "2 < add set 5", "2 > add set 7", "2 < add set 7", "2 > add set 6",
          "2 < add set 6"},
         13150},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        static const uint64_t times_ms[] = {0, 13150, 13190, 20000, 21000, END_MS};
        begin();
        periods[3] = periods[1];
        for (size_t k = 0; k < 5; k++) {
            periods[k].begin_ns = MS(times_ms[k]);
            periods[k].end_ns = MS(times_ms[k + 1]);
        }
        use_lines(cases[i].lines, &(int64_t){7}, cases[i].lines[4] != NULL);
        assert_violation(&(struct experiment_expectation){.kind = EXPECT_LOST, .at_most = true},
                         "n2", cases[i].at_ms);
    }
}

static void a_write_is_lost_between_its_last_sighting_and_the_next_read(void **state)
{
    (void)state;
    static const struct {
        const char *lines[LINES_MAX];
        size_t seen, missed; /* These are operations, but 0 as `missed` is the final read. */
    } cases[] = {
        {{"2 > add set 5", "2 < add set 5"}, 0, 0},
        {{"2 > add set 5", "2 < add set 5", "2 > read set null", "2 < read set []"}, 0, 0},
        {{"2 > add set 5", "2 < add set 5", "2 > read set null", "2 < read set [5]",
          "1 > read set null", "1 < read set []", "2 > read set null", "2 < read set []"},
         1,
         3},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lost_write lost;
        begin();
        use_lines(cases[i].lines, NULL, 0);
        const struct history_operation *operations = run.history.operations;
        assert_true(lost_write_find(&run.history, &run.timeline, &lost));
        assert_int_equal(lost.seen_ns, operations[cases[i].seen].return_ns);
        assert_int_equal(lost.missed_ns,
                         cases[i].missed ? operations[cases[i].missed].return_ns : MS(END_MS));
        history_free(&run.history);
    }
}

static void what_only_the_audit_finds_is_dated_too(void **state)
{
    (void)state;
    static const char *const lines[] = {"2 > write k1 1", "2 < write k1 1", NULL};
    const struct experiment_expectation linearizable = {.kind = EXPECT_LINEARIZABLE};
    for (int is_garbage = 0; is_garbage < 2; is_garbage++) {
        begin();
        use_lines(lines, NULL, 0);
        run.audit = (struct check_audit){.violation = "found",
                                         .violation_node = 2,
                                         .found_garbage = is_garbage,
                                         .began_ns = MS(END_MS),
                                         .lost_invoke_ns = MS(9000),
                                         .lost_return_ns = MS(9001)};
        assert_violation(&linearizable, "n3", is_garbage ? END_MS : 12000);
    }
}

static void a_request_in_flight_does_not_date_an_outage_before_its_fault(void **state)
{
    (void)state;
    begin();
    service_fail(&run, N1, BOTH, 11900, 12000, 1, 1);
    stop_serving();
    assert_violation(&(struct experiment_expectation){.kind = EXPECT_SERVES_AGAIN}, "n1", 12000);
}

static void the_earliest_match_of_all_logs_is_the_first(void **state)
{
    (void)state;
    static const uint64_t times_ms[] = {0, 9000, 4000, 7000};
    struct check_log_search all = {0};
    for (size_t node = 0; node < 4; node++) {
        struct check_log_search own = {.node = node, .at_ns = MS(times_ms[node])};
        struct text log = {0};
        text_append(&log, "up\nerror %zu\n", node);
        log_search_add(&own, "error", "log", &log);
        log_search_merge(&all, &own);
        text_free(&log);
    }
    assert_int_equal(all.matches, 4);
    assert_int_equal(all.lines, 8);
    assert_int_equal(all.node, 2);
    assert_string_equal(text_get(&all.line), "error 2");
    log_search_free(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_expectation_gives_its_violation_a_time_and_a_node),
        cmocka_unit_test(a_lost_write_is_dated_by_the_fault_after_it_was_last_seen),
        cmocka_unit_test(a_write_is_lost_between_its_last_sighting_and_the_next_read),
        cmocka_unit_test(what_only_the_audit_finds_is_dated_too),
        cmocka_unit_test(a_request_in_flight_does_not_date_an_outage_before_its_fault),
        cmocka_unit_test(the_earliest_match_of_all_logs_is_the_first),
    };
    return cmocka_run_group_tests_name("violation", tests, NULL, NULL);
}
