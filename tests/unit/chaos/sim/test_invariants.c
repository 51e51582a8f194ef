/* The expectation "invariants hold", and nodes that fail inside the simulator. The tests in
 * tests/sim show that the invariants expose each of raftkv's planted bugs. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include "chaos/check/finding.h"
#include "chaos/sim/apkv.h"
#include "chaos/sim/world.h"
#include "chaos/verdict/input.h"
#include "examples/raftkv/core/raft.h"

#define LIGHT "workload: {kind: register, clients: 3, keys: 3, rate: 40}\n"
#define EXPECT "expect: [invariants hold]\n"

/* `bug` is NULL for the correct server. */
static void assert_verdict(const char *text, const char *bug, enum check_verdict verdict,
                           const char *beginning, const char *part)
{
    char option[] = "--bug", *name = memory_copy_text(bug ? bug : "");
    struct played played;
    struct check_result finding;
    play_with(text, 1, (char *[]){option, name}, bug ? 2 : 0, &played);
    struct observations observed = {0};
    sim_result_observe(&played.result, 0, &observed);
    struct verdict_input input = verdict_input_create(&played.experiment.cluster, &observed);
    const struct check_run run = {&played.experiment.workload, &played.result.history,
                                  &input.timeline};
    check_evaluate(&played.experiment.expectations[0], &run, CHECK_RUN_COMPLETE,
                   &(struct check_settings){0}, &finding);
    const char *summary = finding.summary;
    if (finding.verdict != verdict || strstr(summary, beginning) != summary ||
        !strstr(summary, part))
        fail_msg("got %s: %s", check_verdict_name(finding.verdict), summary);
    check_result_free(&finding);
    forget(&played);
    free(name);
    verdict_input_free(&input);
}

static void correct_servers_pass(void **state)
{
    (void)state;
    assert_verdict(RAFTKV LIGHT EXPECT "timeline: [{at: 2s, kill: leader, for: 1s}]", NULL,
                   CHECK_PASS, "checked after each of ", "before the fault");
    assert_verdict(APKV LIGHT EXPECT "timeline: [{at: 2s, kill: n1, for: 1s}]", NULL, CHECK_PASS,
                   "checked after each of ", "before the fault");
}

static void a_violation_names_the_property_the_node_and_the_time(void **state)
{
    (void)state;
    assert_verdict(RAFTKV LIGHT EXPECT "timeline: [{at: 2s, isolate: leader}]", "no-check-quorum",
                   CHECK_FAIL, "check-quorum: n", "without a majority (at 2.");
    assert_verdict(RAFTKV LIGHT EXPECT, "no-pre-vote", CHECK_FAIL, "pre-vote: n",
                   "before the workload began");
}

static void a_run_without_writes_does_not_test_the_invariants(void **state)
{
    (void)state;
    assert_verdict(RAFTKV EXPECT "workload: {kind: register, clients: 3, rate: 40, mix: {read: 1}}",
                   NULL, CHECK_UNKNOWN, "not tested: ", "no write was acknowledged");
}

static void checking_does_not_change_the_run(void **state)
{
    (void)state;
    struct played with, without;
    play(RAFTKV LIGHT EXPECT "timeline: [{at: 2s, kill: leader, for: 1s}]", 1, &with);
    play(RAFTKV LIGHT "expect: [linearizable]\ntimeline: [{at: 2s, kill: leader, for: 1s}]", 1,
         &without);
    assert_string_equal(text_get(&with.history), text_get(&without.history));
    forget(&with);
    forget(&without);
}

/* ---- nodes that fail ------------------------------------------------------------------------- */

/* Runs the first node for a second, in which it has to crash. */
static void assert_failure(const char *text, const struct sim_system *system, const char *violation)
{
    struct experiment experiment;
    struct sim_result result = {0};
    struct error error;
    struct cluster_exit exit;
    assert_int_equal(experiment_parse(text, strlen(text), "t.yaml", &experiment, &error), 0);
    struct sim_setup setup = {.experiment = &experiment};
    struct sim_world world = {&setup, &experiment, system, .result = &result};
    assert_int_equal(sim_world_create(&world, &error), 0);
    assert_int_equal(sim_node_start(&world.nodes[0], &error), 0);
    assert_int_equal(sim_play(&world, SIM_BEGIN_NS + NS_PER_S, NULL, &error), 0);
    assert_non_null(strstr(result.invariants.violation, violation));
    assert_true(sim_cluster_operations.poll_exit(&world, &exit));
    assert_int_equal(exit.status, -1);
    assert_non_null(strstr(result.invariants.violation, exit.what));
    sim_world_free(&world);
    experiment_free(&experiment);
}

static uint64_t trip_assertion(const void *node)
{
    (void)node;
    raft_payload_release(&(struct raft_payload){.references = 0});
    return 0;
}

static void a_failed_assertion_crashes_only_the_node(void **state)
{
    (void)state;
    struct sim_system system = sim_raftkv;
    system.next_due_ns = trip_assertion;
    assert_failure(RAFTKV LIGHT EXPECT, &system,
                   "no internal error: n1 failed the assertion 'payload->references > 0' at "
                   "raft_log.c:");
}

static uint64_t always_due(const void *node)
{
    (void)node;
    return 0;
}

static void a_busy_loop_crashes_the_node(void **state)
{
    (void)state;
    struct sim_system system = sim_raftkv;
    system.next_due_ns = always_due;
    assert_failure(RAFTKV LIGHT EXPECT, &system, "no internal error: n1 is stuck in a busy loop");
}

static void apkv_must_recover_what_it_has_synced(void **state)
{
    (void)state;
    static const char text[] = APKV LIGHT EXPECT, set[] = "SET k 1\r\n";
    struct experiment experiment;
    struct sim_result result = {0};
    struct error error;
    assert_int_equal(experiment_parse(text, strlen(text), "t.yaml", &experiment, &error), 0);
    struct sim_setup setup = {.experiment = &experiment};
    struct sim_world world = {&setup, &experiment, &sim_apkv, .result = &result};
    assert_int_equal(sim_world_create(&world, &error), 0);
    struct sim_node *node = &world.nodes[1];
    assert_int_equal(sim_node_start(node, &error), 0);
    sim_node_take(node, SIM_REQUEST, 1, set, strlen(set));
    assert_int_equal(sim_play(&world, SIM_BEGIN_NS + NS_PER_MS, NULL, &error), 0);
    sim_node_kill(node);
    struct bytes *journal = sim_apkv_journal(node->disk);
    bytes_consume(journal, bytes_length(journal));
    assert_int_equal(sim_node_start(node, &error), 0);
    assert_string_equal(result.invariants.violation,
                        "recovery: n2 restarts without its synced state");
    sim_world_free(&world);
    experiment_free(&experiment);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(correct_servers_pass),
        cmocka_unit_test(a_violation_names_the_property_the_node_and_the_time),
        cmocka_unit_test(a_run_without_writes_does_not_test_the_invariants),
        cmocka_unit_test(checking_does_not_change_the_run),
        cmocka_unit_test(a_failed_assertion_crashes_only_the_node),
        cmocka_unit_test(a_busy_loop_crashes_the_node),
        cmocka_unit_test(apkv_must_recover_what_it_has_synced),
    };
    return cmocka_run_group_tests_name("chaos/sim/invariants", tests, NULL, NULL);
}
