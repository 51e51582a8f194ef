/* Tests how long the faults of a paced timeline last, and what happens between them. */
#include "tests/unit/chaos/run/fake_run.h"

#include "chaos/run/pacing.h"
#include "chaos/run/rehearsal.h"
#include "proxy/base/json_text.h"

#define EACH_FAULT "audit: {each_fault: true}\n"
#define TWO_KILLS "timeline: [{at: 1s, kill: n1, for: 1s}, {at: 3s, kill: n2, for: 1s}]"
#define TWO_ISOLATIONS                                                                             \
    "timeline: [{at: 1s, isolate: n1, for: 2s, until: steady, limit: 20s},\n"                      \
    "           {at: 4s, isolate: n2, for: 2s, until: steady, limit: 20s}]"

static void play(const char *keys)
{
    fake_start(keys);
    if (rehearsal_perform(&world.run, &world.error) || pacing_play(&world.run, &world.error))
        fail_msg("%s", world.error.message);
}

static uint64_t find_length_ms(size_t fault)
{
    return world.faults_ms[fault][1] - world.faults_ms[fault][0];
}

static json_t *read_member(size_t episode, const char *name)
{
    return json_object_get(json_array_get(fake_read_episodes(), episode), name);
}

static struct fake_response serve_if(bool serves)
{
    return (struct fake_response){.latency_ms = 2, .error = serves ? NULL : "no leader"};
}

/* ---- during a fault -------------------------------------------------------------------------- */

static struct fake_response depend_on_first_node(size_t, bool)
{
    return serve_if(!node_set_has(world.faulty, 0));
}

static void a_fault_lasts_until_the_others_serve_or_its_limit(void **)
{
    world.has_probe = true;
    world.serve = depend_on_first_node;
    play(EACH_FAULT "timeline: [{at: 2s, isolate: n1, for: 2s, until: others serve, limit: 5s},\n"
                    "           {at: 5s, isolate: n2, for: 2s, until: others serve, limit: 40s}]");
    assert_in_range(find_length_ms(0), 5000, 5200);
    assert_string_equal(json_text_at(read_member(0, "others"), "service"), "refuse");
    assert_in_range(find_length_ms(1), 2500, 3300);
    assert_string_equal(json_text_at(read_member(1, "others"), "service"), "serve");
}

static struct fake_response fail_over_slowly(size_t, bool)
{
    return serve_if(!node_set_has(world.faulty, 0) || world.now_ms > world.changed_ms + 7000);
}

static void a_steady_fault_outlasts_the_failover_and_a_later_run_learns_of_that(void **)
{
    struct run_lessons lessons = {.is_complete = true};
    world.lessons = &lessons;
    world.cluster = ", rehearse: true";
    world.serve = fail_over_slowly;
    play(EACH_FAULT TWO_ISOLATIONS);
    assert_in_range(find_length_ms(0), 7500, 12000);
    assert_compare(find_length_ms(1), <, 7000);
    assert_in_range(lessons.reactions.failover_ns / NS_PER_MS, 7000, 7500);
}

static struct fake_response fail_over_in_half_a_minute(size_t, bool)
{
    return serve_if(!node_set_has(world.faulty, 0) || world.now_ms > world.changed_ms + 30000);
}

static void a_slow_failover_extends_the_waits_unless_the_user_has_set_them(void **state)
{
    static const char *const audits[] = {"audit: {each_fault: true}",
                                         "audit: {each_fault: true, settle: 5s}"};
    for (size_t i = 0; i < 2; i++) {
        [[gnu::cleanup(text_free)]] struct text keys = {};
        world.cluster = ", rehearse: true";
        world.serve = fail_over_in_half_a_minute;
        text_append(&keys,
                    "%s\ntimeline: [{at: 1s, isolate: n1, for: 2s, until: steady, limit: 60s}]",
                    audits[i]);
        play(text_get(&keys));
        assert_in_range(world.context.experiment.audit.settle_ns / NS_PER_S, i ? 5 : 62,
                        i ? 5 : 63);
        if (i == 0)
            fake_forget(state);
    }
}

static struct fake_response need_all_nodes(size_t, bool)
{
    return serve_if(!world.faulty);
}

static void only_one_fault_waits_for_a_failover_that_never_comes(void **)
{
    world.cluster = ", rehearse: true";
    world.serve = need_all_nodes;
    play(EACH_FAULT TWO_ISOLATIONS);
    assert_in_range(find_length_ms(0), 20000, 20500);
    assert_compare(find_length_ms(1), <, 7000);
}

static void the_spared_nodes_get_the_full_load_only_around_the_ends_of_a_fault(void **)
{
    world.cluster = ", rehearse: true";
    play(EACH_FAULT "timeline: [{at: 1s, kill: n1, for: 10s, until: steady, limit: 20s}]");
    uint64_t began_ms = world.faults_ms[0][0], ended_ms = world.faults_ms[0][1];
    assert_int_equal(fake_count_requests(1, began_ms - 500), 20);
    assert_int_equal(fake_count_requests(1, began_ms + 6000), 5);
    assert_int_equal(fake_count_requests(0, began_ms + 6000), 20);
    assert_int_equal(fake_count_requests(1, ended_ms), 20);
}

static void a_series_is_one_episode_and_needs_an_effect_only_as_a_whole(void **state)
{
    world.is_quiet = true;
    play(EACH_FAULT "timeline: [{at: 1s, delay: {link: n1->n2, by: 10ms}, for: 200ms, series: 1},\n"
                    "           {at: 1.5s, kill: n2, for: 200ms, series: 1}]");
    assert_int_equal(json_array_size(fake_read_episodes()), 1);
    assert_int_equal(json_array_size(read_member(0, "steps")), 2);
    assert_null(read_member(0, "no_effect"));

    fake_forget(state);
    world.is_quiet = true;
    play(EACH_FAULT "timeline: [{at: 1s, delay: {link: n1->n2, by: 10ms}, for: 200ms, series: 2},\n"
                    "           {at: 1.5s, kill: n2, for: 200ms, series: 1}]");
    assert_int_equal(json_array_size(fake_read_episodes()), 2);
    assert_non_null(read_member(0, "no_effect"));
}

static void a_kill_does_not_stand_in_for_resets_that_met_nothing(void **state)
{
    for (int is_quiet = false; is_quiet <= true; is_quiet++) {
        fake_forget(state);
        world.is_quiet = is_quiet;
        play(
            EACH_FAULT
            "timeline: [{at: 1s, fault: {type: reset_peer, link: n2->n1}, for: 400ms, series: 1},\n"
            "           {at: 1.5s, kill: n2, for: 200ms, series: 1}]");
        assert_int_equal(json_is_true(read_member(0, "resets_missed")), is_quiet);
    }
}

static void a_fault_that_ends_at_once_still_names_its_nodes(void **)
{
    play(EACH_FAULT "timeline: [{at: 1s, delay: {link: n1->n2, by: 10ms}, for: 300ms, series: 1},\n"
                    "           {at: 1.1s, kill: n2, for: 1us, series: 1}]");
    const json_t *nodes = json_object_get(read_member(0, "affected"), "nodes");
    assert_int_equal(json_array_size(nodes), 1);
    assert_string_equal(json_text(json_array_get(nodes, 0)), "n2");
}

/* ---- after a fault --------------------------------------------------------------------------- */

static struct fake_response recover_slowly(size_t, bool)
{
    return serve_if(!world.changed_ms || world.now_ms > world.changed_ms + 6000);
}

static void the_next_fault_waits_until_the_cluster_serves_again(void **)
{
    world.serve = recover_slowly;
    play(EACH_FAULT TWO_KILLS);
    assert_in_range(world.faults_ms[1][0] - world.faults_ms[0][1], 7000, 8500);
    assert_in_range((uint64_t)json_integer_value(read_member(0, "back_after_ns")) / NS_PER_MS, 6000,
                    6300);
    assert_true(json_is_true(read_member(1, "ended_well")));
}

static struct fake_response never_recover(size_t node, bool)
{
    return serve_if(node != 0 || !world.changed_ms);
}

static void a_node_that_does_not_return_ends_the_timeline_and_prevents_a_pass(void **)
{
    world.serve = never_recover;
    play("audit: {each_fault: true, within: 30s}\n" TWO_KILLS);
    assert_int_equal(world.fault_count, 1);
    assert_int_equal((world.now_ms - world.faults_ms[0][1]) / 1000, 30);
    assert_null(read_member(0, "back_after_ns"));
    assert_compare(world.context.experiment.audit.within_ns, <, 30 * NS_PER_S);
    pacing_check_complete(&world.run);
    assert_contains(world.context.report.verdicts.run_error, "the later faults were left out");
}

static void a_missing_write_ends_the_timeline_at_its_fault(void **)
{
    world.spot_check = (struct audit_spot_check){.checked = 20, .missing = 1};
    play(EACH_FAULT TWO_KILLS);
    assert_int_equal(world.fault_count, 1);
    assert_true(json_is_false(read_member(0, "ended_well")));
}

static void a_node_that_stays_behind_ends_only_the_timeline_of_a_try(void **state)
{
    for (size_t is_try = 0; is_try <= 1; is_try++) {
        fake_forget(state);
        world.context.options.ends_at_lag = is_try;
        world.spot_check = (struct audit_spot_check){.checked = 20, .lagging = node_set_of(1)};
        play(EACH_FAULT TWO_KILLS);
        assert_int_equal(world.fault_count, 2 - is_try);
        assert_string_equal(json_text(json_array_get(read_member(0, "lagging"), 0)), "n2");
    }
}

static void a_node_that_has_shut_down_in_the_minority_is_restarted(void **)
{
    world.cluster = ", minority_exit: 70";
    world.exits_ms = 2500;
    play(EACH_FAULT "timeline: [{at: 1s, isolate: n1, for: 3s}, {at: 5s, kill: n2, for: 1s}]");
    assert_true(
        json_is_true(json_object_get(json_array_get(read_member(0, "exits"), 0), "excused")));
    assert_true(json_is_true(read_member(0, "ended_well")));
    assert_int_equal(world.fault_count, 2);
}

static void the_writes_are_checked_once_the_failed_ones_have_been_repeated(void **)
{
    world.repeats_until_ms = 9000;
    play(EACH_FAULT "timeline: [{at: 1s, kill: n1, for: 1s}]");
    assert_in_range(world.checked_ms, 9000, 9200);
}

static void each_fault_waits_until_the_cluster_has_formed(void **)
{
    world.formation_attempts = 50;
    play(EACH_FAULT TWO_KILLS);
    assert_in_range(world.faults_ms[1][0] - world.faults_ms[0][1], 6000, 7500);
    assert_string_equal(fake_warnings(), "");
}

static void a_cluster_that_does_not_form_again_gets_a_warning_and_the_next_fault(void **)
{
    world.formation_attempts = 100000;
    play(EACH_FAULT TWO_KILLS);
    assert_contains(fake_warnings(), "replication was not as configured again 30 s after a fault");
    assert_in_range(world.faults_ms[1][0] - world.faults_ms[0][1], 31000, 32500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_fault_lasts_until_the_others_serve_or_its_limit, fake_forget),
        cmocka_unit_test_teardown(
            a_steady_fault_outlasts_the_failover_and_a_later_run_learns_of_that, fake_forget),
        cmocka_unit_test_teardown(a_slow_failover_extends_the_waits_unless_the_user_has_set_them,
                                  fake_forget),
        cmocka_unit_test_teardown(only_one_fault_waits_for_a_failover_that_never_comes,
                                  fake_forget),
        cmocka_unit_test_teardown(
            the_spared_nodes_get_the_full_load_only_around_the_ends_of_a_fault, fake_forget),
        cmocka_unit_test_teardown(a_series_is_one_episode_and_needs_an_effect_only_as_a_whole,
                                  fake_forget),
        cmocka_unit_test_teardown(a_kill_does_not_stand_in_for_resets_that_met_nothing,
                                  fake_forget),
        cmocka_unit_test_teardown(a_fault_that_ends_at_once_still_names_its_nodes, fake_forget),
        cmocka_unit_test_teardown(the_next_fault_waits_until_the_cluster_serves_again, fake_forget),
        cmocka_unit_test_teardown(a_node_that_does_not_return_ends_the_timeline_and_prevents_a_pass,
                                  fake_forget),
        cmocka_unit_test_teardown(a_missing_write_ends_the_timeline_at_its_fault, fake_forget),
        cmocka_unit_test_teardown(a_node_that_stays_behind_ends_only_the_timeline_of_a_try,
                                  fake_forget),
        cmocka_unit_test_teardown(a_node_that_has_shut_down_in_the_minority_is_restarted,
                                  fake_forget),
        cmocka_unit_test_teardown(the_writes_are_checked_once_the_failed_ones_have_been_repeated,
                                  fake_forget),
        cmocka_unit_test_teardown(each_fault_waits_until_the_cluster_has_formed, fake_forget),
        cmocka_unit_test_teardown(
            a_cluster_that_does_not_form_again_gets_a_warning_and_the_next_fault, fake_forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
