/* "minority shuts down", and the other expectations when nodes exit by themselves. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include <errno.h>

#include "chaos/verdict/input.h"
#include "tests/unit/chaos/check/lib_expectation.h"

static void assert_result(const struct check_result *found, enum check_verdict verdict,
                          const char *summary)
{
    if (found->verdict != verdict || !strstr(found->summary, summary))
        fail_msg("expected %s with '%s', got %s: %s", check_verdict_name(verdict), summary,
                 check_verdict_name(found->verdict), found->summary);
}

static const char *policy = ""; /* a further line of the cluster section */

/* Simulates three raftkv servers with `--on-minority ACTION`, and checks one expectation. */
static void assert_simulated(const char *action, const char *steps, const char *expectation,
                             enum check_verdict verdict, const char *summary)
{
    char option[] = "--on-minority", *value = memory_copy_text(action);
    struct text text = {0};
    struct played played;
    struct check_result found;
    text_append(&text, RAFTKV "%s" REGISTER "timeline: [%s]\nexpect: [%s]\n", policy, steps,
                expectation);
    play_with(text_get(&text), 1, (char *[]){option, value}, 2, &played);
    if (played.code < 0 && played.code != -ECHILD)
        fail_msg("%s: %s", steps, played.error.message);
    struct observations observed = {0};
    sim_result_observe(&played.result, 0, &observed);
    struct verdict_input input = verdict_input_create(&played.experiment.cluster, &observed);
    check_expectation(&played.experiment.expectations[0], &played.result.history, &input.timeline,
                      &found);
    assert_result(&found, verdict, summary);
    forget(&played);
    text_free(&text);
    free(value);
    verdict_input_free(&input);
}

#define SHUTS_DOWN "minority shuts down within 2s"
#define SPLIT "{at: 1s, isolate: n1}"
#define SPLIT_AND_HEAL SPLIT ", {at: 4s, heal: all}"

static void a_minority_that_exits_in_time_passes(void **state)
{
    (void)state;
    assert_simulated("exit", SPLIT, SHUTS_DOWN, CHECK_PASS, "exited by itself: n1 after ");
    assert_simulated("exit", "{at: 1s, split: n1 / n2 / n3}", SHUTS_DOWN, CHECK_PASS, ", n3 after");
    assert_simulated("exit", "{at: 500ms, isolate: n2}, {at: 550ms, heal: all}, " SPLIT, SHUTS_DOWN,
                     CHECK_PASS, "n1 after");
}

static void a_minority_that_runs_past_the_deadline_fails(void **state)
{
    (void)state;
    assert_simulated("refuse", SPLIT_AND_HEAL, SHUTS_DOWN, CHECK_FAIL,
                     "n1 was still running after 3.00 s without a majority (2 s allowed)");
    assert_simulated("refuse", SPLIT ", {at: 4s, kill: n1}", SHUTS_DOWN, CHECK_FAIL,
                     "n1 was still running");
    assert_simulated("exit", SPLIT, "minority shuts down within 100ms", CHECK_FAIL,
                     "n1 exited only");
}

static void a_node_that_the_timeline_stops_proves_nothing(void **state)
{
    (void)state;
    assert_simulated("refuse", SPLIT ", {at: 1500ms, kill: n1}", SHUTS_DOWN, CHECK_UNKNOWN,
                     "for more than 0.50 s");
    assert_simulated("refuse", SPLIT ", {at: 1500ms, pause: n1}", SHUTS_DOWN, CHECK_UNKNOWN,
                     "leave the minority running");
    assert_simulated("exit", "{at: 500ms, kill: n1}, " SPLIT, SHUTS_DOWN, CHECK_UNKNOWN,
                     "no running node lost");
}

static void the_shutdown_verdict_is_unknown_without_a_lasting_minority(void **state)
{
    (void)state;
    assert_simulated("exit", "", SHUTS_DOWN, CHECK_UNKNOWN, "no running node lost");
    assert_simulated("exit", "{at: 1s, cut: n1<->n2}, {at: 1100ms, heal: all}", SHUTS_DOWN,
                     CHECK_UNKNOWN, "no running node lost");
    assert_simulated("refuse", SPLIT ", {at: 2s, heal: all}", SHUTS_DOWN, CHECK_UNKNOWN,
                     "for more than 1.00 s");
    assert_simulated("refuse", "{at: 5s, isolate: n1}", SHUTS_DOWN, CHECK_UNKNOWN,
                     "for more than 1.00 s");
}

struct test_exit {
    size_t node;
    bool excused;
};

/* Five nodes are split into n1,n2 / n3,n4,n5 from 1 s to 5 s. Then one exits every 100 ms. */
static void assert_exits(const struct test_exit *exits, size_t count, enum check_verdict verdict,
                         const char *summary)
{
    static const char nodes[][RULESET_NAME_MAX] = {"n1", "n2", "n3", "n4", "n5"};
    struct periods_state state = {.count = 5, .alive = node_set_all(5)};
    struct periods periods = {0};
    struct check_result found;
    for (size_t i = 0; i < 25; i++)
        state.cut[i] = (i / 5 < 2) != (i % 5 < 2);
    periods_change(&periods, NS_PER_S, &state);
    for (size_t i = 0; i < count; i++) {
        uint8_t side = periods.items[periods.count - 1].side[exits[i].node];
        periods_state_exit(&state, exits[i].node, side, exits[i].excused);
        periods_change(&periods, NS_PER_S + (i + 1) * 100 * NS_PER_MS, &state);
    }
    periods_end(&periods, 5 * NS_PER_S);
    struct check_timeline timeline = {
        .periods = periods.items, .count = periods.count, .nodes = nodes, .node_count = 5};
    struct experiment_expectation expectation = {.kind = EXPECT_SHUTS_DOWN,
                                                 .within_ns = 2 * NS_PER_S};
    check_expectation(&expectation, &(struct history){0}, &timeline, &found);
    assert_result(&found, verdict, summary);
    periods_free(&periods);
}

static void the_whole_minority_and_nobody_else_must_exit(void **state)
{
    (void)state;
    assert_exits((struct test_exit[]){{0, true}, {1, true}}, 2, CHECK_PASS,
                 "n1 after 0.10 s, n2 after 0.20 s (2 s allowed)");
    assert_exits((struct test_exit[]){{0, true}}, 1, CHECK_FAIL, "n2 was still running");
    assert_exits((struct test_exit[]){{0, true}, {1, false}}, 2, CHECK_FAIL,
                 "n2 did not shut down cleanly");
    assert_exits((struct test_exit[]){{0, true}, {1, true}, {2, false}, {3, true}, {4, true}}, 5,
                 CHECK_FAIL, "n3 exited although it was on the majority side");
}

/* The node n1 is isolated at 1 s, so its deadline is at 3 s. */
struct shutdown {
    uint64_t exit_ms, heal_ms, served_ms;
    bool ended_entirely;
};

static void assert_shutdown(struct shutdown shutdown, enum check_verdict verdict,
                            const char *summary)
{
    static const char nodes[][RULESET_NAME_MAX] = {"n1", "n2", "n3"};
    struct periods_state state = {.count = 3, .alive = node_set_all(3)};
    struct periods periods = {0};
    struct check_result found;
    for (uint64_t at_ms = 1000; at_ms < 9000; at_ms += 500) {
        for (size_t i = 0; i < 9; i++)
            state.cut[i] = at_ms < shutdown.heal_ms && (i / 3 == 0) != (i % 3 == 0);
        if (at_ms == shutdown.exit_ms)
            periods_state_exit(&state, 0, CHECK_SIDE_MINORITY, true);
        periods_change(&periods, at_ms * NS_PER_MS, &state);
    }
    periods_end(&periods, 9 * NS_PER_S);
    struct history_operation request = {.node = "n1",
                                        .outcome = HISTORY_OK,
                                        .invoke_ns = shutdown.served_ms * NS_PER_MS,
                                        .return_ns = shutdown.served_ms * NS_PER_MS + 1};
    struct check_timeline timeline = {.periods = periods.items,
                                      .count = periods.count,
                                      .nodes = nodes,
                                      .node_count = 3,
                                      .ended_entirely = shutdown.ended_entirely};
    struct experiment_expectation expectation = {.kind = EXPECT_SHUTS_DOWN,
                                                 .within_ns = 2 * NS_PER_S};
    check_expectation(&expectation, &(struct history){.operations = &request, .count = 1},
                      &timeline, &found);
    assert_result(&found, verdict, summary);
    periods_free(&periods);
}

static void a_worker_may_serve_only_until_the_deadline(void **state)
{
    (void)state;
    assert_shutdown((struct shutdown){1500, 6000, .served_ms = 2500}, CHECK_PASS, "n1 after 0.50");
    assert_shutdown((struct shutdown){1500, 6000, .served_ms = 4000}, CHECK_FAIL, "still served");
    /* This client has failed over to another node. */
    assert_shutdown((struct shutdown){1500, 6000, 4000, .ended_entirely = true}, CHECK_PASS, "n1");
}

static void an_exit_after_the_heal_counts_if_it_meets_the_deadline(void **state)
{
    (void)state;
    assert_shutdown((struct shutdown){2500, .heal_ms = 2000}, CHECK_PASS,
                    "1.50 s (after the heal)");
    assert_shutdown((struct shutdown){5000, .heal_ms = 2000}, CHECK_UNKNOWN, "keep the fault");
    assert_shutdown((struct shutdown){5000, .heal_ms = 4000}, CHECK_FAIL, "still running");
}

/* The node n1 is isolated from 2 s to 4 s, ends at 8 s, and serves again only from 9 s. */
static void assert_recovery(enum check_exit exit, enum check_verdict verdict, const char *summary)
{
    static const char nodes[][RULESET_NAME_MAX] = {"n1", "n2", "n3"};
    struct periods_state state = {.count = 3, .alive = node_set_all(3)};
    struct periods periods = {0};
    struct history history = {0};
    struct check_result found;
    for (uint64_t at_ms = 100; at_ms < 12000; at_ms += 100) {
        bool is_isolated = at_ms >= 2000 && at_ms < 4000, is_down = at_ms >= 8000 && at_ms < 9000;
        for (size_t i = 0; i < 9; i++)
            state.cut[i] = is_isolated && (i / 3 == 0) != (i % 3 == 0);
        node_set_put(&state.alive, 0, !is_down);
        state.exit[0] = (uint8_t)(is_down ? exit : CHECK_EXIT_NONE);
        periods_change(&periods, at_ms * NS_PER_MS, &state);
        for (uint32_t node = 0; node < 3; node++) {
            bool fails = node == 0 && at_ms >= 2000 && at_ms < 9000;
            struct history_operation request = {.client = node,
                                                .function = HISTORY_READ,
                                                .outcome = fails ? HISTORY_FAIL : HISTORY_OK,
                                                .invoke_ns = (at_ms + 1) * NS_PER_MS};
            request.return_ns = request.settled_ns = request.invoke_ns + NS_PER_MS;
            snprintf(request.node, sizeof(request.node), "%.2s", nodes[node]);
            history_add(&history, &request);
        }
    }
    periods_end(&periods, 12 * NS_PER_S);
    struct check_timeline timeline = {
        .periods = periods.items, .count = periods.count, .nodes = nodes, .node_count = 3};
    struct experiment_expectation expectation = {.kind = EXPECT_RECOVERS, .within_ns = NS_PER_S};
    check_expectation(&expectation, &history, &timeline, &found);
    assert_result(&found, verdict, summary);
    history_free(&history);
    periods_free(&periods);
}

static void a_draining_node_need_not_recover_but_a_stuck_one_must(void **state)
{
    (void)state;
    assert_recovery(CHECK_EXIT_SHUTDOWN, CHECK_PASS, "all 3 live nodes");
    assert_recovery(CHECK_EXIT_NONE, CHECK_FAIL, "n1"); /* A step has killed it. */
}

static void a_run_waits_only_briefly_for_a_node_that_a_fault_has_ended(void **state)
{
    (void)state;
    struct played played;
    play_with(RAFTKV "  restart: 3\n" REGISTER
                     "timeline: [{at: 4s, isolate: n1, for: 1900ms}]\nexpect: [serves again]\n",
              1, (char *[]){(char[]){"--on-minority"}, (char[]){"exit"}}, 2, &played);
    assert_int_equal(played.result.exit_count, 1);
    assert_compare(played.result.audit.ended_ns - played.result.start_ns, <, 9 * NS_PER_S);
    forget(&played);
}

static void an_exited_node_does_not_count_as_a_fault_after_the_heal(void **state)
{
    (void)state;
    assert_simulated("exit", SPLIT_AND_HEAL, "recovers within 1s", CHECK_PASS, "2 live nodes");
    assert_simulated("exit", SPLIT_AND_HEAL, "recovers within 1s", CHECK_PASS,
                     "; n1 shut down and was never restarted");
    assert_simulated("exit", SPLIT_AND_HEAL, "minority stops within 2s", CHECK_PASS, "");
    assert_simulated("exit", SPLIT_AND_HEAL, "availability of n2 after faults at least 99%",
                     CHECK_PASS, "");
    /* Its clients still get no answer, and availability says so. */
    assert_simulated("exit", SPLIT_AND_HEAL, "availability after faults at least 90%", CHECK_FAIL,
                     "");
}

static void recovery_counts_from_a_late_restart(void **state)
{
    (void)state;
    assert_simulated("exit", SPLIT ", {at: 3s, heal: all}, {at: 4500ms, restart: n1}",
                     "recovers within 1s", CHECK_PASS, "3 live nodes");
}

static void the_restart_policy_brings_a_minority_back(void **state)
{
    (void)state;
    assert_simulated("exit", SPLIT_AND_HEAL, "all nodes come back", CHECK_UNKNOWN, "n1");
    policy = "  restart: {when: 3, delay: 2s}\n";
    assert_simulated("exit", SPLIT_AND_HEAL, "all nodes come back", CHECK_PASS, "every node");
    assert_simulated("exit", SPLIT_AND_HEAL, SHUTS_DOWN, CHECK_PASS, "n1 after");
    assert_simulated("exit", SPLIT ", {at: 3s, pause: n1, for: 1s}, {at: 4s, heal: all}",
                     "recovers within 1500ms", CHECK_PASS, "all 3 live nodes");
    assert_simulated("exit", SPLIT ", {at: 3s, kill: n1}, {at: 4s, heal: all}",
                     "all nodes come back", CHECK_UNKNOWN, "n1 was left down");
    policy = "";
}

static void every_fault_that_takes_the_majority_starts_the_deadlines(void **state)
{
    (void)state;
    static const char *const faults[] = {"{at: 1s, kill: followers}", "{at: 1s, pause: followers}",
                                         "{at: 1s, loss: {link: leader<->rest, by: 100%}}"};
    policy = "  minority_exit: [3]\n";
    for (size_t i = 0; i < 3; i++) {
        assert_simulated("exit", faults[i], SHUTS_DOWN, CHECK_PASS, "exited by itself");
        assert_simulated("refuse", faults[i], SHUTS_DOWN, CHECK_FAIL, "was still running");
        assert_simulated("refuse", faults[i], "minority stops within 2s", CHECK_PASS, "stopped");
        assert_simulated("refuse", faults[i], "leader steps down within 2s", CHECK_PASS, "stepped");
    }
    policy = "";
    assert_simulated("exit", faults[0], "no node crashes", CHECK_FAIL, "add 'minority_exit: [3]'");
    assert_simulated("refuse", "{at: 1s, loss: {link: n1<->rest, by: 50%}}", SHUTS_DOWN,
                     CHECK_UNKNOWN, "no running node lost");
}

static void only_a_running_node_that_had_a_majority_must_exit(void **state)
{
    (void)state;
    assert_simulated("exit", SPLIT ", {at: 3500ms, restart: n1}", SHUTS_DOWN, CHECK_PASS,
                     "n1 after");
    assert_simulated("exit", "{at: 1s, split: n1 / n2 / n3}, {at: 1010ms, pause: n1}", SHUTS_DOWN,
                     CHECK_PASS, "itself: n2 after");
    assert_simulated("refuse", "{at: 1s, kill: all, for: 1s}, {at: 2100ms, isolate: n1}",
                     SHUTS_DOWN, CHECK_UNKNOWN, "not tested");
    assert_simulated("refuse", "{at: 1s, kill: all, for: 1s}, {at: 3500ms, isolate: n1}",
                     SHUTS_DOWN, CHECK_FAIL, "n1 was still running");
    policy = "  restart: 3\n";
    assert_simulated("exit", SPLIT, SHUTS_DOWN, CHECK_PASS, "n1 after");
    policy = "";
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_fault_that_takes_the_majority_starts_the_deadlines),
        cmocka_unit_test(only_a_running_node_that_had_a_majority_must_exit),
        cmocka_unit_test(a_minority_that_exits_in_time_passes),
        cmocka_unit_test(a_minority_that_runs_past_the_deadline_fails),
        cmocka_unit_test(a_node_that_the_timeline_stops_proves_nothing),
        cmocka_unit_test(the_shutdown_verdict_is_unknown_without_a_lasting_minority),
        cmocka_unit_test(the_whole_minority_and_nobody_else_must_exit),
        cmocka_unit_test(a_worker_may_serve_only_until_the_deadline),
        cmocka_unit_test(an_exit_after_the_heal_counts_if_it_meets_the_deadline),
        cmocka_unit_test(a_draining_node_need_not_recover_but_a_stuck_one_must),
        cmocka_unit_test(a_run_waits_only_briefly_for_a_node_that_a_fault_has_ended),
        cmocka_unit_test(an_exited_node_does_not_count_as_a_fault_after_the_heal),
        cmocka_unit_test(recovery_counts_from_a_late_restart),
        cmocka_unit_test(the_restart_policy_brings_a_minority_back),
    };
    return cmocka_run_group_tests_name("shutdown", tests, NULL, NULL);
}
