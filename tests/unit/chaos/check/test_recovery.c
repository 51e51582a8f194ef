/* Tests that `recovers` compares each node with what it served before the faults. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/check/checker.h"
#include "chaos/check/coverage/coverage.h"
#include "chaos/check/liveness/service.h"
#include "tests/unit/chaos/check/lib_service.h"

enum { END_MS = 18000, HEAL = HEAL_MS, FOREVER = 99000 };

struct failures {
    node_set nodes;
    unsigned kinds;
    uint64_t from_ms, until_ms;
    unsigned failing, cycle; /* The first `failing` of every `cycle` requests fail. */
};

/* Each must recover within 3 s. */
static const struct scenario {
    const char *name;
    enum check_verdict verdict;
    const char *summary;
    struct failures failures[4];
    uint64_t fault_ms, end_ms;
    size_t shortfalls;
    bool has_default_deadline;
} scenarios[] = {
    {"healthy", CHECK_PASS, "all 3 live nodes", .failures = {{N1, BOTH, 4000, HEAL + 1000, 1, 1}}},
    {"a pool that stays mostly broken", CHECK_FAIL, "n2 answered only",
     .failures = {{N2, BOTH, HEAL, FOREVER, 3, 4}}},
    {"a pool with one broken connection", CHECK_FAIL,
     "reads that were due (40 of 40 before the faults)",
     .failures = {{N2, READS, HEAL, FOREVER, 1, 2}}},
    {"a pool that is broken until the end", CHECK_FAIL, "was not healthy at the end",
     .failures = {{N2, BOTH, HEAL, FOREVER, 1, 2}}},
    {"a pool that heals in time", CHECK_PASS, "all 3",
     .failures = {{N2, BOTH, HEAL, HEAL + 2900, 3, 4}}},
    {"a pool that heals late", CHECK_FAIL, "n2 answered only",
     .failures = {{N2, BOTH, HEAL, HEAL + 5000, 3, 4}}},
    {"a pool that is broken when the run ends early", CHECK_UNKNOWN, "make the 'duration' longer",
     .failures = {{N2, BOTH, HEAL, FOREVER, 7, 8}}, .end_ms = HEAL + 2400},
    {"a few failures that may be chance", CHECK_PASS, "all 3",
     .failures = {{N2, READS, HEAL, FOREVER, 1, 8}}, .shortfalls = 1},
    {"a node that always fails some", CHECK_PASS, "all 3",
     .failures = {{N2, BOTH, 200, FOREVER, 1, 4}}},
    {"a second election", CHECK_PASS, "all 3",
     .failures = {{ALL_NODES, BOTH, HEAL, HEAL + 1000, 1, 1},
                  {ALL_NODES, BOTH, HEAL + 5000, HEAL + 7000, 1, 1}}},
    {"elections without end", CHECK_FAIL, "answered only",
     .failures = {{ALL_NODES, BOTH, HEAL, FOREVER, 20, 25}}},
    {"only the leader serves", CHECK_PASS, "as before the faults",
     .failures = {{N2 | N3, BOTH, 0, FOREVER, 1, 1}}},
    {"another leader serves", CHECK_PASS, "n3 last",
     .failures = {{N2, BOTH, 0, FOREVER, 1, 1},
                  {N3, BOTH, 0, 6000, 1, 1},
                  {N1, BOTH, 4000, FOREVER, 1, 1}}},
    {"the leader moves in the quiet time", CHECK_PASS, "as before the faults",
     .failures = {{N2, BOTH, 0, FOREVER, 1, 1},
                  {N3, BOTH, 0, 14500, 1, 1},
                  {N1, BOTH, 14000, FOREVER, 1, 1}}},
    {"the leader moves before the faults", CHECK_PASS, "as before the faults",
     .failures = {{N2, BOTH, 0, FOREVER, 1, 1},
                  {N3, BOTH, 0, 1000, 1, 1},
                  {N1, BOTH, 1000, FOREVER, 1, 1}},
     .shortfalls = 2},
    {"the leader moves away and back before the faults", CHECK_PASS, "as before the faults",
     .failures = {{N2 | N3, BOTH, 0, 500, 1, 1},
                  {N1 | N2, BOTH, 500, 1000, 1, 1},
                  {N2 | N3, BOTH, 1000, FOREVER, 1, 1}},
     .shortfalls = 2},
    {"no leader serves", CHECK_FAIL, "no other node took over",
     .failures = {{N2 | N3, BOTH, 0, FOREVER, 1, 1}, {N1, BOTH, 4000, FOREVER, 1, 1}}},
    {"the new leader fails most writes", CHECK_FAIL, "n3 answered only",
     .failures = {{N2, WRITES, 0, FOREVER, 1, 1},
                  {N3, WRITES, 0, 6000, 1, 1},
                  {N1, WRITES, 4000, FOREVER, 1, 1},
                  {N3, WRITES, HEAL, FOREVER, 3, 4}}},
    {"a replica stops serving reads", CHECK_FAIL, "n2 served no read",
     .failures = {{N2 | N3, WRITES, 0, FOREVER, 1, 1}, {N2, READS, 4000, FOREVER, 1, 1}}},
    {"one of two replicas is lost", CHECK_FAIL, "no other node took over",
     .failures = {{N1, BOTH, 0, FOREVER, 1, 1}, {N2, BOTH, 4000, FOREVER, 1, 1}}},
    {"a node stops serving only reads", CHECK_FAIL, "n2 served",
     .failures = {{N2, READS, 4000, FOREVER, 1, 1}}},
    {"no baseline, and all serve", CHECK_PASS, "all 3", .fault_ms = 1},
    {"no baseline, and some refuse", CHECK_PASS, "all 3",
     .failures = {{N2 | N3, WRITES, 0, FOREVER, 1, 1}}, .fault_ms = 1, .shortfalls = 2},
    {"no baseline, and none serves", CHECK_FAIL, "acknowledged no write",
     .failures = {{ALL_NODES, WRITES, HEAL, FOREVER, 1, 1}}, .fault_ms = 1},
    {"late for a default", CHECK_PASS, "it recovered later",
     .failures = {{N1, BOTH, 4000, HEAL + 6000, 1, 1}}, .has_default_deadline = true},
    {"a relapse is not merely late", CHECK_FAIL, "but then stopped",
     .failures = {{N1, BOTH, HEAL + 4000, HEAL + 8000, 1, 1}}, .has_default_deadline = true},
    {"a late node does not hide a relapse", CHECK_FAIL, "but then stopped",
     .failures = {{N1, BOTH, HEAL + 4000, HEAL + 8000, 1, 1}, {N2, BOTH, 4000, HEAL + 6000, 1, 1}},
     .has_default_deadline = true},
    {"two outages among ordinary errors", CHECK_PASS, "all 3",
     .failures = {{N2, READS, 100, FOREVER, 1, 25},
                  {N2, READS, HEAL, HEAL + 900, 1, 1},
                  {N2, READS, HEAL + 5500, HEAL + 6400, 1, 1}}},
    {"a burst among many failures", CHECK_PASS, "all 3",
     .failures = {{N2, READS, 100, FOREVER, 1, 4}, {N2, READS, HEAL + 5000, HEAL + 5600, 1, 1}}},
};

static const struct experiment_expectation recovers = {.kind = EXPECT_RECOVERS,
                                                       .within_ns = 3 * NS_PER_S};

static void expect(struct service_run *run, const struct experiment_expectation *expectation,
                   enum check_verdict verdict, const char *summary)
{
    if (service_check(run, expectation) != verdict || !strstr(run->result.summary, summary))
        fail_msg("expected '%s', but got %s: %s", summary, check_verdict_name(run->result.verdict),
                 run->result.summary);
}

static void each_node_owes_what_was_served_before_the_faults(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(scenarios) / sizeof(scenarios[0]); i++) {
        const struct scenario *scenario = &scenarios[i];
        struct experiment_expectation expectation = recovers;
        struct service_run run;
        service_begin(&run, scenario->fault_ms ?: 4000, scenario->end_ms ?: END_MS);
        for (const struct failures *f = scenario->failures; f < scenario->failures + 4; f++)
            service_fail(&run, f->nodes, f->kinds, f->from_ms, f->until_ms, f->failing,
                         f->cycle ?: 1);
        expectation.has_default_deadline = scenario->has_default_deadline;
        if (service_check(&run, &expectation) != scenario->verdict ||
            !strstr(run.result.summary, scenario->summary) ||
            run.result.shortfalls.count != scenario->shortfalls)
            fail_msg("%s: %s with %zu shortfalls: %s", scenario->name,
                     check_verdict_name(run.result.verdict), run.result.shortfalls.count,
                     run.result.summary);
        history_free(&run.history);
    }
}

static void a_default_deadline_fails_if_the_audit_finds_no_recovery(void **state)
{
    (void)state;
    struct experiment_expectation expectation = recovers;
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    service_fail(&run, N1, BOTH, 4000, FOREVER, 1, 1);
    expectation.has_default_deadline = true;
    expect(&run, &expectation, CHECK_PASS, "it recovered later");
    assert_true(run.result.is_warning);
    run.audit.service = CHECK_SERVICE_LOST;
    expect(&run, &expectation, CHECK_FAIL, "n1 acknowledged no write");
    history_free(&run.history);
}

static void an_outage_continues_with_the_requests_of_the_audit(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    for (uint64_t i = 0; i < 5; i++) {
        uint64_t at_ns = END_MS * NS_PER_MS + i * NS_PER_S;
        expect(&run, &recovers, CHECK_PASS, "served again");
        history_add(&run.audit.requests, &(struct history_operation){.function = HISTORY_READ,
                                                                     .outcome = HISTORY_FAIL,
                                                                     .node = "n2",
                                                                     .invoke_ns = at_ns,
                                                                     .settled_ns = at_ns});
    }
    expect(&run, &recovers, CHECK_FAIL, "n2 served again, but then stopped");
    /* An outage that never ends is left to `serves again`. */
    run.audit.service = CHECK_SERVICE_LOST;
    run.audit.service_is_expected = true;
    expect(&run, &recovers, CHECK_PASS, "served again");
    /* If the reads have never returned, their failures in the audit are not a relapse. */
    run.audit.service_is_expected = false;
    service_fail(&run, N2, READS, 4000, FOREVER, 1, 1);
    expect(&run, &recovers, CHECK_FAIL, "n2 served no read");
    history_free(&run.audit.requests);
    history_free(&run.history);
}

static void roles_stand_in_for_a_missing_baseline(void **state)
{
    (void)state;
    const struct check_role roles[] = {{.node = 0, .leads = true}, {.node = 1}, {.node = 2}};
    struct service_run run;
    service_begin(&run, 1, END_MS);
    service_fail(&run, N2 | N3, WRITES, 0, FOREVER, 1, 1);
    run.timeline.roles = roles;
    run.timeline.role_count = 3;
    run.timeline.servers = CHECK_LEADER_WRITES;
    expect(&run, &recovers, CHECK_PASS, "all 3");
    assert_int_equal(run.result.shortfalls.count, 0);
    run.timeline.servers = CHECK_ALL_SERVE;
    expect(&run, &recovers, CHECK_FAIL, "acknowledged no write");
    history_free(&run.history);
}

/* n1 answers for all nodes until the fault, and n2 from then on. */
static void a_former_leader_may_redirect_its_requests(void **state)
{
    (void)state;
    const struct check_role roles[] = {{.node = 0, .leads = true}, {.node = 1}, {.node = 2}};
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    for (size_t i = 0; i < run.history.count; i++) {
        struct history_operation *operation = &run.history.operations[i];
        snprintf(operation->node, sizeof(operation->node), "%s",
                 operation->invoke_ns < 4 * NS_PER_S ? "n1" : "n2");
        operation->asked_node = (uint8_t)(i % 3 + 1);
    }
    run.timeline.roles = roles;
    run.timeline.role_count = 3;
    run.timeline.servers = CHECK_SERVERS_UNKNOWN;
    run.timeline.readable = run.audit.baseline.reads = N1;
    expect(&run, &recovers, CHECK_PASS, "all 3");
    for (size_t i = HEAL / 100 * 6 + 2; i < run.history.count; i += 3)
        run.history.operations[i].outcome = HISTORY_FAIL;
    expect(&run, &recovers, CHECK_FAIL, "n3 acknowledged no write");
    history_free(&run.history);
}

static void a_node_that_lets_few_requests_through_has_not_recovered(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    for (size_t i = run.history.count; i-- > HEAL / 100 * 6;)
        if (i % 3 == 0 && i / 6 % 8)
            service_withhold(&run, i, HISTORY_MISSED_BLOCKED);
    expect(&run, &recovers, CHECK_FAIL, "n1 answered only 13 of 100 writes that were due");
    history_free(&run.history);
    service_begin(&run, 4000, END_MS);
    for (size_t i = run.history.count; i-- > (HEAL + 2500) / 100 * 6;)
        if (i % 3 == 0 && i / 6 % 8)
            service_withhold(&run, i, HISTORY_MISSED_BLOCKED);
    expect(&run, &recovers, CHECK_FAIL, "writes that were due");
    history_free(&run.history);
}

/* Every request takes 300 ms, except the first read of n3 after the heal. It is sent 80 ms before
 * the deadline, while the writes have never stopped. */
static void begin_with_late_read(struct service_run *run, uint64_t read_ms)
{
    const uint64_t heal_ns = HEAL * NS_PER_MS, sent_ns = heal_ns + 2920 * NS_PER_MS;
    service_begin(run, 4000, END_MS);
    for (size_t i = 0; i < run->history.count; i++) {
        struct history_operation *operation = &run->history.operations[i];
        operation->settled_ns = operation->invoke_ns + 300 * NS_PER_MS;
        if (i % 6 != 2 || operation->invoke_ns < heal_ns)
            continue;
        if (operation->invoke_ns < sent_ns)
            operation->function = HISTORY_WRITE;
        else if (operation->invoke_ns < sent_ns + read_ms * NS_PER_MS)
            operation->settled_ns = operation->invoke_ns + read_ms * NS_PER_MS;
    }
}

static void a_prompt_response_to_a_late_request_is_no_outage(void **state)
{
    (void)state;
    struct service_run run;
    begin_with_late_read(&run, 300);
    expect(&run, &recovers, CHECK_PASS, "all 3");
    history_free(&run.history);
    begin_with_late_read(&run, 900);
    expect(&run, &recovers, CHECK_FAIL, "n3 served reads again 3.83 s after");
    history_free(&run.history);
}

static void a_lasting_rise_of_the_latency_is_mentioned(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    for (size_t i = HEAL / 100 * 6 + 1; i < run.history.count; i += 3)
        run.history.operations[i].settled_ns += 599 * NS_PER_MS;
    expect(&run, &recovers, CHECK_PASS, "n2 now takes 600 ms to answer instead of 1 ms");
    history_free(&run.history);
}

static void slowness_without_a_baseline_asks_for_a_control_run(void **state)
{
    (void)state;
    struct experiment_expectation by_default = recovers;
    struct service_run run;
    by_default.has_default_deadline = true;
    service_begin(&run, 1, END_MS);
    expect(&run, &recovers, CHECK_PASS, "all 3");
    assert_int_equal(run.result.shortfalls.count, 0);
    for (size_t i = run.history.count; i-- > HEAL / 100 * 6;)
        if (i % 3 == 0 && i / 6 % 8)
            service_withhold(&run, i, HISTORY_MISSED_BLOCKED);
    for (size_t i = 0; i < run.history.missed_count; i++)
        run.history.missed[i].blocked_ns = 800 * NS_PER_MS;
    for (int i = 0; i < 2; i++) {
        expect(&run, i ? &by_default : &recovers, CHECK_PASS, "served");
        assert_true(run.result.shortfalls.count && run.result.shortfalls.items[0].is_pace);
        assert_true(run.result.shortfalls.items[0].is_violation);
        assert_non_null(strstr(run.result.shortfalls.summary, "that were due"));
    }
    history_free(&run.history);
}

static void two_lasting_leaders_have_not_recovered(void **state)
{
    (void)state;
    struct check_role_span spans[] = {{0, END_MS * NS_PER_MS, .node = 0, .leads = true},
                                      {6 * NS_PER_S, 10 * NS_PER_S, .node = 1, .leads = true}};
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    run.timeline.role_spans = spans;
    run.timeline.role_span_count = 2;
    run.audit.baseline.has_single_leader = true;
    expect(&run, &recovers, CHECK_PASS, "all 3 live nodes served again within 2.00 s, n2 last");
    spans[1].end_ns = END_MS * NS_PER_MS;
    expect(&run, &recovers, CHECK_FAIL, "n1 and n2 both led from 0.00 s to 10.00 s");
    spans[1].begin_ns = 16 * NS_PER_S;
    expect(&run, &recovers, CHECK_UNKNOWN, "make the 'duration' longer");
    run.audit.baseline.has_single_leader = false;
    expect(&run, &recovers, CHECK_PASS, "all 3");
    history_free(&run.history);
}

static void the_first_probe_shows_service_before_an_early_fault(void **state)
{
    (void)state;
    const struct experiment_expectation no_crash = {.kind = EXPECT_NO_CRASH};
    const struct experiment_workload workload = {0};
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    service_fail(&run, ALL_NODES, BOTH, 0, HEAL, 1, 1);
    const struct check_run checked = {&workload, &run.history, &run.timeline};
    assert_false(check_is_covered(&no_crash, &checked));
    run.audit.baseline.probes[0] = N1;
    assert_true(check_is_covered(&no_crash, &checked));
    history_free(&run.history);
}

static void a_delay_that_lasts_the_whole_run_belongs_to_the_baseline(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 4000, END_MS);
    for (size_t i = 0; i < 3; i++) {
        run.periods[i].initial_faults = 1;
        run.periods[i].only_initial = !run.periods[i].faulty;
        run.periods[i].faulty = true;
    }
    expect(&run, &recovers, CHECK_PASS, "all 3");
    service_fail(&run, N2, BOTH, HEAL, FOREVER, 3, 4);
    expect(&run, &recovers, CHECK_FAIL, "before the faults");
    run.periods[1].only_initial = true;
    expect(&run, &recovers, CHECK_UNKNOWN, "faults were active until the end");
    history_free(&run.history);
}

/* The deadline is at HEAL + 3000. A second fault lasts from HEAL + 1000 to HEAL + 6000. */
static void only_a_harmful_fault_restarts_the_deadline(void **state)
{
    static const struct {
        uint64_t outage_ms, idle_ms, delay_ms;
        unsigned failing; /* of four requests */
        node_set killed;
        enum check_verdict verdict;
        const char *summary;
    } cases[] = {
        {5000, 0, 5, 4, 0, CHECK_FAIL, "again 5.05 s after the heal at 8.00 s"},
        {7000, 0, 5, 4, 0, CHECK_FAIL, "after the heal at 8.00 s"},
        {5500, 0, 5, 3, 0, CHECK_FAIL, "n2 answered only"},
        {5000, 4000, 0, 4, 0, CHECK_FAIL, "after the heal at 8.00 s"},
        {2500, 0, 5, 4, 0, CHECK_PASS, "all 3"},
        {2500, 0, 0, 4, 0, CHECK_PASS, "all 3"},
        {5000, 2000, 0, 4, 0, CHECK_PASS, "all 3"},
        {8500, 2000, 0, 4, 0, CHECK_UNKNOWN, "the next fault began at 9.00 s"},
        {5000, 0, 11, 4, 0, CHECK_UNKNOWN, "the next fault began at 9.00 s"},
        {8500, 0, 0, 4, N3, CHECK_UNKNOWN, "the next fault began at 9.00 s"},
        {8500, 0, 0, 4, N2, CHECK_PASS, "all 3"},
        {8500, 0, 0, 4, N1, CHECK_PASS, "all 3"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct service_run run;
        service_begin(&run, 4000, END_MS);
        const struct check_fault fault = {.begin_ns = (HEAL + 1000) * NS_PER_MS,
                                          .end_ns = (HEAL + 6000) * NS_PER_MS,
                                          .idle_ns = (HEAL + cases[i].idle_ms) * NS_PER_MS,
                                          .delay_ns = cases[i].delay_ms * NS_PER_MS};
        struct check_period periods[] = {run.periods[0], run.periods[1], run.periods[2],
                                         run.periods[2], run.periods[2]};
        periods[2].end_ns = periods[3].begin_ns = fault.begin_ns;
        periods[3].end_ns = periods[4].begin_ns = fault.end_ns;
        periods[3].faulty = periods[3].degraded = true;
        periods[3].alive = ALL_NODES & ~cases[i].killed;
        run.timeline.periods = periods;
        run.timeline.count = sizeof(periods) / sizeof(periods[0]);
        run.timeline.faults = &fault;
        run.timeline.fault_count = 1;
        service_fail(&run, N2, BOTH, HEAL, HEAL + cases[i].outage_ms, cases[i].failing, 4);
        expect(&run, &recovers, cases[i].verdict, cases[i].summary);
        history_free(&run.history);
    }
}

static void a_node_that_keeps_relapsing_is_compared_with_a_control_run(void **state)
{
    static const struct {
        uint64_t from_ms, until_ms;
        unsigned failing; /* of 35 requests */
        size_t shortfalls;
    } cases[] = {
        {HEAL, FOREVER, 10, 1},      {HEAL, HEAL + 9000, 10, 0}, /* It relapses only twice. */
        {HEAL, HEAL + 12000, 10, 0},                             /* It stops relapsing. */
        {HEAL, FOREVER, 1, 0},       {100, FOREVER, 10, 0}, /* It did the same before the faults. */
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct service_run run;
        service_begin(&run, 7500, HEAL + 20000);
        service_fail(&run, N2, READS, cases[i].from_ms, cases[i].until_ms, cases[i].failing, 35);
        expect(&run, &recovers, CHECK_PASS, "");
        assert_int_equal(run.result.shortfalls.count, cases[i].shortfalls);
        assert_true(!cases[i].shortfalls ||
                    strstr(run.result.shortfalls.summary, "n2 answered only"));
        history_free(&run.history);
    }
}

static void a_lost_node_counts_as_the_only_server_of_a_control_run(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 1, END_MS);
    run.periods[1] = (struct check_period){.begin_ns = NS_PER_MS,
                                           .end_ns = END_MS * NS_PER_MS,
                                           .alive = N2 | N3,
                                           .faulty = true,
                                           .only_nodes = true};
    run.timeline.count = 2;
    run.audit.baseline.replaceable = ALL_NODES;
    service_fail(&run, ALL_NODES, WRITES, 0, FOREVER, 1, 1);
    struct account account = account_create(&run.history, &run.timeline, NULL);
    const struct checker checker = {.expectation = &recovers, .timeline = &run.timeline};
    const struct duty duty = {.kind = ACCOUNT_WRITES};
    const struct service service = {&checker, &account, &duty, "", .nodes = N2 | N3, .most = 1};
    const struct quiet_time quiet = {NS_PER_MS, END_MS * NS_PER_MS, .is_final = true,
                                     .only_end = true};
    struct check_shortfalls shortfalls = {0};
    service_find_outages(&service, &quiet, &shortfalls);
    assert_int_equal(shortfalls.count, 1);
    assert_int_equal(shortfalls.items[0].candidates, ALL_NODES);
    account_free(&account);
    history_free(&run.history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_owes_what_was_served_before_the_faults),
        cmocka_unit_test(a_default_deadline_fails_if_the_audit_finds_no_recovery),
        cmocka_unit_test(an_outage_continues_with_the_requests_of_the_audit),
        cmocka_unit_test(roles_stand_in_for_a_missing_baseline),
        cmocka_unit_test(a_former_leader_may_redirect_its_requests),
        cmocka_unit_test(a_node_that_lets_few_requests_through_has_not_recovered),
        cmocka_unit_test(a_prompt_response_to_a_late_request_is_no_outage),
        cmocka_unit_test(a_lasting_rise_of_the_latency_is_mentioned),
        cmocka_unit_test(slowness_without_a_baseline_asks_for_a_control_run),
        cmocka_unit_test(two_lasting_leaders_have_not_recovered),
        cmocka_unit_test(the_first_probe_shows_service_before_an_early_fault),
        cmocka_unit_test(a_delay_that_lasts_the_whole_run_belongs_to_the_baseline),
        cmocka_unit_test(only_a_harmful_fault_restarts_the_deadline),
        cmocka_unit_test(a_node_that_keeps_relapsing_is_compared_with_a_control_run),
        cmocka_unit_test(a_lost_node_counts_as_the_only_server_of_a_control_run),
    };
    return cmocka_run_group_tests_name("recovery", tests, NULL, NULL);
}
