/* Tests that every request that was due is accounted for, with examples and with seeded runs. */
#include "tests/lib/test.h"

#include <inttypes.h>
#include <string.h>

#include "chaos/check/coverage/coverage.h"
#include "chaos/check/liveness/share.h"
#include "proxy/base/random.h"
#include "tests/unit/chaos/check/lib_service.h"

enum { SEEDS = 80, CHANGES = 25, END_MS = 14000 };

static uint64_t draw(struct random_stream *stream, uint64_t limit)
{
    return random_below(random_next(stream), limit);
}

static struct share count(struct service_run *run, const struct experiment_expectation *expectation)
{
    struct checker checker = checker_begin(expectation, &run->history, &run->timeline);
    return share_count(&checker);
}

static void withhold_during_fault(struct service_run *run, enum history_missed_cause cause)
{
    for (size_t i = HEAL_MS / 100 * 6; i-- > run->periods[1].begin_ns / NS_PER_MS / 100 * 6;)
        service_withhold(run, i, cause);
}

static void a_frozen_cluster_is_unavailable_for_reads_and_writes(void **state)
{
    (void)state;
    struct experiment_expectation writes = {
        .kind = EXPECT_AVAILABILITY, .part = EXPERIMENT_PART_WRITES, .share_ppb = 800000000};
    struct service_run run;
    service_begin(&run, 3000, 10000);
    withhold_during_fault(&run, HISTORY_MISSED_BLOCKED);
    assert_int_equal(service_check(&run, &writes), CHECK_FAIL);
    assert_non_null(strstr(run.result.summary, "150 of 300 writes (150 of them never started"));
    writes.part = EXPERIMENT_PART_READS;
    assert_int_equal(service_check(&run, &writes), CHECK_FAIL);
    history_free(&run.history);
}

static void a_pass_must_not_depend_on_requests_that_a_restarting_client_missed(void **state)
{
    (void)state;
    struct experiment_expectation share = {.kind = EXPECT_AVAILABILITY, .share_ppb = 800000000};
    struct service_run run;
    service_begin(&run, 3000, 10000);
    withhold_during_fault(&run, HISTORY_MISSED_NO_PROGRAM);
    assert_int_equal(service_check(&run, &share), CHECK_UNKNOWN);
    share.share_ppb = 500000000;
    assert_int_equal(service_check(&run, &share), CHECK_PASS);
    assert_non_null(strstr(run.result.summary, "300 left out because their client's program"));
    history_free(&run.history);
}

static void random_faults_never_excuse_a_spared_node_without_a_quorum(void **state)
{
    (void)state;
    const struct experiment_expectation share = {.kind = EXPECT_AVAILABILITY,
                                                 .side = EXPERIMENT_SIDE_NODE,
                                                 .node = "n1",
                                                 .share_ppb = 990000000,
                                                 .random_faults = true};
    struct service_run run;
    service_begin(&run, 3000, 20000);
    service_fail(&run, N1, BOTH, 3000, HEAL_MS, 1, 1);
    assert_int_equal(service_check(&run, &share), CHECK_PASS);
    assert_non_null(strstr(run.result.summary, "142 left out because the random faults"));
    assert_non_null(strstr(run.result.summary, "whole run, the share was 75.00 % (300 of 400)"));
    run.timeline.always_serving = N1;
    assert_int_equal(service_check(&run, &share), CHECK_FAIL);
    assert_non_null(strstr(run.result.summary, "300 of 400 operations"));
    history_free(&run.history);
}

/* ---- seeded runs ----------------------------------------------------------------------------- */

static void draw_run(struct random_stream *stream, struct service_run *run)
{
    service_begin(run, 1 + draw(stream, 6000), END_MS - draw(stream, 4000));
    run->timeline.servers = draw(stream, 2) ? CHECK_ALL_SERVE : CHECK_SERVERS_UNKNOWN;
    run->timeline.always_serving = draw(stream, 8);
    run->periods[1].membership[2] = draw(stream, 4) ? CHECK_MEMBER : CHECK_MAYBE_MEMBER;
    for (uint64_t left = draw(stream, 4); left > 0; left--) {
        uint64_t from_ms = 6000 + draw(stream, 5000);
        service_fail(run, draw(stream, 8), 1 + (unsigned)draw(stream, 3), from_ms,
                     from_ms + draw(stream, 5000), 1 + (unsigned)draw(stream, 3),
                     1 + (unsigned)draw(stream, 8));
    }
    for (uint64_t left = draw(stream, 40); left > 0; left--) {
        struct history_operation *slow = &run->history.operations[draw(stream, run->history.count)];
        slow->return_ns = slow->settled_ns = slow->invoke_ns + draw(stream, 90) * NS_PER_MS;
        service_withhold(run, draw(stream, run->history.count),
                         (enum history_missed_cause)draw(stream, HISTORY_MISSED_LOCK_BUSY + 1));
    }
}

static struct experiment_expectation draw_share(struct random_stream *stream)
{
    bool is_latency = draw(stream, 2);
    return (struct experiment_expectation){
        .kind = is_latency ? EXPECT_LATENCY : EXPECT_AVAILABILITY,
        .within_ns = is_latency ? 20 * NS_PER_MS : 0,
        .part = (enum experiment_part)draw(stream, 3),
        .side = (enum experiment_side)draw(stream, 4),
        .node = "n2",
        .phase = (enum experiment_phase)draw(stream, 4),
        .share_ppb = 1000000000 - (uint32_t)draw(stream, 200000000),
        .random_faults = draw(stream, 2)};
}

/* Turns a success that is not before from_ms into a refusal, a timeout or an unsent request. */
static void spoil_success(struct random_stream *stream, struct service_run *run, uint64_t from_ms,
                          uint64_t timeout_ms)
{
    size_t index = draw(stream, run->history.count);
    struct history_operation *operation = &run->history.operations[index];
    if (operation->outcome != HISTORY_OK || operation->invoke_ns < from_ms * NS_PER_MS)
        return;
    operation->outcome = HISTORY_FAIL;
    if (draw(stream, 3) == 0)
        service_withhold(run, index, HISTORY_MISSED_BLOCKED);
    else if (draw(stream, 2))
        operation->return_ns = operation->settled_ns += timeout_ms * NS_PER_MS;
}

/* A pass with shortfalls is unknown until a control run has decided it. */
static int badness(const struct check_result *result)
{
    return result->verdict == CHECK_FAIL
               ? 2
               : result->verdict != CHECK_PASS || result->shortfalls.count;
}

static void counted_and_omitted_requests_add_up(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_stream stream = {.key = seed};
        struct service_run run;
        draw_run(&stream, &run);
        struct experiment_expectation expectation = draw_share(&stream);
        uint64_t total = 0, doubtful = 0;
        expectation.side = EXPERIMENT_SIDE_ALL;
        expectation.phase = EXPERIMENT_PHASE_ALL;
        for (expectation.part = EXPERIMENT_PART_READS; expectation.part <= EXPERIMENT_PART_WRITES;
             expectation.part++) {
            struct share share = count(&run, &expectation);
            for (size_t i = 0; i < SHARE_TREATMENTS; i++)
                total += share.requests[i];
            doubtful += share.doubtful;
        }
        assert_int_equal(total, run.history.count + run.history.missed_count);
        assert_compare(doubtful, <=, run.history.missed_count);
        history_free(&run.history);
    }
}

static void a_lost_success_never_improves_a_share(void **state)
{
    (void)state;
    size_t changes = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_stream stream = {.key = seed};
        struct service_run run;
        draw_run(&stream, &run);
        const struct experiment_expectation expectation = draw_share(&stream);
        struct share before = count(&run, &expectation);
        service_check(&run, &expectation);
        for (size_t i = 0; i < CHANGES; i++) {
            int was = before.requests[SHARE_COUNTED] ? badness(&run.result) : 0;
            for (size_t k = 0; k < 5; k++)
                spoil_success(&stream, &run, 0, 3000);
            struct share after = count(&run, &expectation);
            service_check(&run, &expectation);
            if (badness(&run.result) < was || after.good * before.requests[SHARE_COUNTED] >
                                                  before.good * after.requests[SHARE_COUNTED])
                fail_msg("seed %" PRIu64 ", change %zu: %s", seed, i, run.result.summary);
            changes += badness(&run.result) > was;
            before = after;
        }
        history_free(&run.history);
    }
    assert_compare(changes, >, SEEDS / 10);
}

/* A failure before the faults lowers what a node owes, so only later requests are changed. A
 * failure that joins others makes them one event, which can leave a violation to a control run. */
static void a_lost_success_never_makes_a_recovery_pass(void **state)
{
    (void)state;
    size_t changes = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random_stream stream = {.key = seed};
        struct service_run run;
        draw_run(&stream, &run);
        const struct experiment_expectation expectation = {
            .kind = EXPECT_RECOVERS, .within_ns = (500 + draw(&stream, 3000)) * NS_PER_MS};
        service_check(&run, &expectation);
        for (size_t i = 0; i < CHANGES; i++) {
            const struct check_result was = run.result;
            for (size_t k = 0; k < 25; k++)
                spoil_success(&stream, &run, HEAL_MS, 50);
            service_check(&run, &expectation);
            if (badness(&was) && !badness(&run.result))
                fail_msg("seed %" PRIu64 ", change %zu: '%s' became '%s'", seed, i, was.summary,
                         run.result.summary);
            changes += badness(&run.result) > badness(&was);
        }
        history_free(&run.history);
    }
    assert_compare(changes, >, SEEDS / 2);
}

static void timely_reads_do_not_show_that_writes_have_recovered(void **state)
{
    (void)state;
    struct experiment_expectation recovers = {.kind = EXPECT_RECOVERS, .within_ns = NS_PER_S};
    struct service_run run;
    service_begin(&run, 3000, 10000);
    for (size_t i = 0; i < run.history.count; i++) {
        struct history_operation *operation = &run.history.operations[i];
        if (operation->invoke_ns / NS_PER_MS - HEAL_MS < 1500)
            operation->function = HISTORY_READ;
    }
    assert_int_equal(service_check(&run, &recovers), CHECK_UNKNOWN);
    assert_non_null(strstr(run.result.summary, "no write succeeded within 1 s"));
    recovers.within_ns = 2 * NS_PER_S;
    assert_int_equal(service_check(&run, &recovers), CHECK_PASS);
    history_free(&run.history);
}

static void checks_show_nothing_if_every_operation_failed(void **state)
{
    (void)state;
    const struct experiment_expectation checks = {.kind = EXPECT_CHECKS};
    const struct experiment_workload workload = {0};
    const struct check_step step = {.end_ns = 10 * NS_PER_S};
    struct service_run run;
    service_begin(&run, 3000, 10000);
    run.timeline.checks = &step;
    run.timeline.check_count = 1;
    const struct check_run whole = {&workload, &run.history, &run.timeline};
    assert_true(check_is_covered(&checks, &whole));
    service_fail(&run, ALL_NODES, BOTH, 0, 10000, 1, 1);
    assert_false(check_is_covered(&checks, &whole));
    history_free(&run.history);
}

static const struct experiment_expectation nearly_all = {.kind = EXPECT_AVAILABILITY,
                                                         .share_ppb = 999000000};

static void an_interrupted_request_belongs_to_the_fault(void **state)
{
    (void)state;
    struct experiment_expectation share = nearly_all;
    struct service_run run;
    service_begin(&run, 3000, 10000);
    struct history_operation *broken = &run.history.operations[150];
    broken->outcome = HISTORY_FAIL;
    broken->return_ns = broken->settled_ns = 2990 * NS_PER_MS;
    share.phase = EXPERIMENT_PHASE_BEFORE;
    assert_int_equal(service_check(&run, &share), CHECK_PASS);
    share.phase = EXPERIMENT_PHASE_DURING;
    run.periods[1].unreachable = N1;
    assert_int_equal(service_check(&run, &share), CHECK_FAIL);
    assert_non_null(strstr(run.result.summary, "1 failed because Sever itself cut"));
    history_free(&run.history);
}

static void a_freeze_is_downtime_but_a_slow_client_is_not(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 3000, 10000);
    for (size_t i = 590; i > 500; i -= 5) {
        service_withhold(&run, i, HISTORY_MISSED_BLOCKED);
        run.history.missed[run.history.missed_count - 1].blocked_ns = 80 * NS_PER_MS;
    }
    run.history.operations[0].return_ns = run.history.operations[0].settled_ns = 2 * NS_PER_S;
    assert_int_equal(service_check(&run, &nearly_all), CHECK_PASS);
    for (size_t i = 180; i < 360; i++)
        run.history.operations[i].return_ns = run.history.operations[i].settled_ns = 6 * NS_PER_S;
    assert_int_equal(service_check(&run, &nearly_all), CHECK_FAIL);
    assert_non_null(strstr(run.result.summary, "420 of 600 operations"));
    history_free(&run.history);
}

static void a_slow_refusal_is_downtime_for_the_requests_that_it_blocks(void **state)
{
    (void)state;
    struct service_run run;
    service_begin(&run, 3000, 10000);
    struct history_operation *refused = &run.history.operations[302];
    refused->outcome = HISTORY_FAIL;
    refused->return_ns = refused->settled_ns += 500 * NS_PER_MS;
    service_withhold(&run, 303, HISTORY_MISSED_BLOCKED);
    assert_int_equal(count(&run, &nearly_all).good, 598);
    history_free(&run.history);
}

static void time_without_a_serving_node_counts_once(void **state)
{
    (void)state;
    struct experiment_expectation share = nearly_all;
    struct service_run run;
    service_begin(&run, 3000, 10000);
    service_fail(&run, N3, BOTH, 0, 10000, 1, 1);
    assert_int_equal(count(&run, &share).good, 400); /* One broken node is not a standby. */
    service_fail(&run, N1, BOTH, 3000, 10000, 1, 1);
    service_fail(&run, N2, BOTH, 0, 4000, 1, 1);
    assert_in_range(count(&run, &share).good, 538, 540);
    share.share_ppb = 800000000;
    assert_int_equal(service_check(&run, &share), CHECK_PASS);
    run.periods[0].end_ns = run.periods[1].begin_ns = 1;
    assert_int_equal(service_check(&run, &share), CHECK_UNKNOWN);
    share.side = EXPERIMENT_SIDE_NODE;
    share.nodes = N3;
    assert_int_equal(count(&run, &share).good, 0);
    history_free(&run.history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_interrupted_request_belongs_to_the_fault),
        cmocka_unit_test(a_freeze_is_downtime_but_a_slow_client_is_not),
        cmocka_unit_test(a_slow_refusal_is_downtime_for_the_requests_that_it_blocks),
        cmocka_unit_test(time_without_a_serving_node_counts_once),
        cmocka_unit_test(a_frozen_cluster_is_unavailable_for_reads_and_writes),
        cmocka_unit_test(a_pass_must_not_depend_on_requests_that_a_restarting_client_missed),
        cmocka_unit_test(random_faults_never_excuse_a_spared_node_without_a_quorum),
        cmocka_unit_test(counted_and_omitted_requests_add_up),
        cmocka_unit_test(a_lost_success_never_improves_a_share),
        cmocka_unit_test(a_lost_success_never_makes_a_recovery_pass),
        cmocka_unit_test(checks_show_nothing_if_every_operation_failed),
        cmocka_unit_test(timely_reads_do_not_show_that_writes_have_recovered),
    };
    return cmocka_run_group_tests_name("account", tests, NULL, NULL);
}
