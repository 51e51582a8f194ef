/* Simulated raftkv nodes shut down in order, join with empty disks, and lose power in mid-turn. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include "chaos/sim/world.h"

#define MEMBERSHIP                                                                                 \
    "  membership: {join: [--join], add: [RAFT, ADD, '{name}', '{address}:{port.peer}'],\n"        \
    "               remove: [RAFT, REMOVE, '{name}'], snapshot: [RAFT, SNAPSHOT]}\n"
#define EXPECT "expect: [invariants hold]\n"

/* Returns how long after its first step the run had the leader of term 2. */
static uint64_t time_to_successor_ns(const struct sim_result *result)
{
    for (size_t i = 0; i < result->role_count; i++)
        if (strcmp(result->roles[i].role, "leader") == 0 && strcmp(result->roles[i].term, "2") == 0)
            return result->roles[i].at_ns - result->records[0].began_ns;
    return UINT64_MAX;
}

static void a_leader_that_is_stopped_hands_over(void **state)
{
    (void)state;
    struct played stopped, killed;
    play(RAFTKV REGISTER EXPECT "timeline: [{at: 1s, stop: leader}]", 1, &stopped);
    play(RAFTKV REGISTER EXPECT "timeline: [{at: 1s, kill: leader}]", 1, &killed);
    assert_compare(time_to_successor_ns(&stopped.result), <=, 60 * NS_PER_MS);
    assert_compare(time_to_successor_ns(&killed.result), >=, 250 * NS_PER_MS);
    assert_non_null(strstr(text_get(&stopped.event_log), " ended after "));
    assert_int_equal(stopped.result.exit_count, 0);
    assert_string_equal(stopped.result.invariants.violation, "");
    forget(&stopped);
    forget(&killed);
}

static void a_node_that_stops_too_slowly_is_killed(void **state)
{
    (void)state;
    struct played played;
    play_with(RAFTKV REGISTER EXPECT "timeline: [{at: 1s, stop: {node: leader, within: 10ms}}]", 1,
              NULL, 0, &played);
    assert_non_null(
        strstr(text_get(&played.event_log), "had not exited and was killed after 10 ms"));
    forget(&played);
}

/* The watch keeps the latest view of each node, and what it was when the first node went down. */
struct seen {
    struct sim_view views[3];
    uint64_t stored, down_ns;
    size_t installs_into_empty_logs;
    bool followers_have_more;
};

static void watch_node(void *context, const struct sim_node *node)
{
    struct seen *seen = context;
    struct sim_view *view = &seen->views[node->index];
    if (node->state == SIM_DOWN && !seen->down_ns) {
        seen->down_ns = sim_now(node->world);
        seen->stored = view->last_index;
    }
    if (node->state != SIM_RUNNING)
        return;
    uint64_t had = view->last_index;
    *view = node->world->system->view(node->system, sim_now(node->world));
    seen->installs_into_empty_logs += had == 0 && view->snapshot_index > 0;
    seen->followers_have_more |=
        seen->down_ns && view->term == 1 && view->last_index > seen->stored;
}

static struct seen watch(const char *text)
{
    struct seen seen = {0};
    struct experiment experiment;
    struct sim_result result;
    struct error error;
    if (experiment_parse(text, strlen(text), "t.yaml", &experiment, &error) < 0 ||
        sim_run(&(struct sim_setup){&experiment, .seed = 1,
                                    .watch = {.context = &seen, .node = watch_node}},
                &result, &error) < 0) {
        fail_msg("%s: %s", error.place, error.message);
        return seen;
    }
    assert_string_equal(result.invariants.violation, "");
    sim_result_free(&result);
    experiment_free(&experiment);
    return seen;
}

#define WRITES "workload: {kind: register, clients: 6, rate: 200, mix: {write: 1}}\n"

static void the_power_can_fail_between_a_leaders_sending_and_its_sync(void **state)
{
    (void)state;
    assert_true(watch(RAFTKV WRITES EXPECT "timeline: [{at: 1002ms, power-off: {node: leader, "
                                           "torn: true}}]")
                    .followers_have_more);
    assert_false(
        watch(RAFTKV WRITES EXPECT "timeline: [{at: 1002ms, kill: leader}]").followers_have_more);
}

static void a_wiped_node_gets_a_snapshot_and_votes_again(void **state)
{
    (void)state;
    struct seen seen = watch(RAFTKV MEMBERSHIP REGISTER EXPECT
                             "timeline: [{at: 1s, remove: n3}, {at: 2s, snapshot: 'n1,n2'},\n"
                             "  {at: 3s, restart: {node: n3, wipe: true}}, {at: 4s, add: n3}]");
    assert_int_equal(seen.installs_into_empty_logs, 1);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(seen.views[i].voters, 7);
    assert_compare(seen.views[2].commit_index + 2, >=, seen.views[0].commit_index);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_that_is_stopped_hands_over),
        cmocka_unit_test(a_node_that_stops_too_slowly_is_killed),
        cmocka_unit_test(the_power_can_fail_between_a_leaders_sending_and_its_sync),
        cmocka_unit_test(a_wiped_node_gets_a_snapshot_and_votes_again),
    };
    return cmocka_run_group_tests_name("chaos/sim/raft_steps", tests, NULL, NULL);
}
