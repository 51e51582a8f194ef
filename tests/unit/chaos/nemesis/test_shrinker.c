/* These tests shrink experiments against made-up conditions for failing. Nothing is run. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/step/step.h"
#include "chaos/nemesis/shrinker.h"
#include "proxy/base/monotonic.h"

static const char head[] = "name: test\n"
                           "duration: 20s\n"
                           "cluster: {nodes: 5, command: [raftkv], ports: {client: 1, peer: 2},\n"
                           "          leader: 'role:leader'}\n"
                           "workload: {kind: register, clients: 20, keys: 4, rate: 400}\n"
                           "expect: [linearizable]\n"
                           "timeline:\n";

struct fixture {
    struct experiment experiment;
    struct shrinker shrinker;
};

static struct fixture create(const char *timeline, const struct check_role *roles, size_t count)
{
    struct fixture fixture;
    struct text text = {0};
    struct error error = {0};
    text_append(&text, "%s%s", head, timeline);
    if (experiment_parse(text_get(&text), text.length, "test", &fixture.experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    fixture.shrinker = shrinker_create(&fixture.experiment, roles, count, 0);
    text_free(&text);
    return fixture;
}

/* Compares the best timeline with the expected one, and frees the fixture. */
static void expect_timeline(struct fixture *fixture, const char *expected)
{
    const struct experiment *best = &fixture->shrinker.best;
    struct text text = {0};
    for (size_t i = 0; i < best->step_count; i++) {
        step_format(&best->steps[i], &text);
        text_append(&text, "\n");
    }
    assert_string_equal(text_get(&text), expected);
    text_free(&text);
    shrinker_free(&fixture->shrinker);
    experiment_free(&fixture->experiment);
}

static void check_times(const struct experiment *candidate)
{
    for (size_t i = 0; i < candidate->step_count; i++) {
        const struct experiment_step *step = &candidate->steps[i];
        assert_true(i == 0 || step->at_ns >= candidate->steps[i - 1].at_ns);
        assert_true(step->at_ns + step->for_ns <= candidate->duration_ns);
    }
}

/* Sweeps until nothing changes, and returns the number of candidates that it tried. */
static size_t minimize(struct shrinker *shrinker, bool (*fails)(const struct experiment *))
{
    size_t tried = 0;
    for (bool progress = true; progress;) {
        progress = false;
        shrinker_begin_sweep(shrinker);
        for (size_t i = 0; i < shrinker->count; tried++) {
            struct experiment candidate = shrinker_apply(shrinker, &shrinker->changes[i]);
            check_times(&candidate);
            bool failed = fails(&candidate);
            free(candidate.steps);
            if (failed)
                shrinker_accept(shrinker, i, 7);
            i = failed ? 0 : i + 1;
            progress |= failed;
        }
    }
    return tried;
}

static void only_lasting_disk_faults_get_an_end(void **state)
{
    (void)state;
    struct fixture fixture = create("- {at: 1s, power-off: {node: n1, torn: true, seed: 5}}\n"
                                    "- {at: 1s, disk: {node: n1, fault: corrupt}}\n"
                                    "- {at: 2s, restart: n1}\n"
                                    "- {at: 3s, disk: {node: n1, fault: full}}\n"
                                    "- {at: 3s, disk: {node: n2, fault: write-error}}\n"
                                    "- {at: 4s, disk: {node: n1, fault: none}}\n"
                                    "- {at: 6s, clear: all}\n",
                                    NULL, 0);
    expect_timeline(&fixture, "{at: 1s, power-off: {node: \"n1\", torn: true, seed: 5}, for: 1s}\n"
                              "{at: 1s, disk: {node: \"n1\", fault: corrupt}}\n"
                              "{at: 3s, disk: {node: \"n1\", fault: full}, for: 1s}\n"
                              "{at: 3s, disk: {node: \"n2\", fault: write-error}, for: 3s}\n");
}

static void ending_steps_are_merged_into_fault_durations(void **state)
{
    (void)state;
    struct fixture fixture = create("- {at: 1s, isolate: leader, name: a}\n"
                                    "- {at: 2s, cut: n1->n2, name: b}\n"
                                    "- {at: 2s, isolate: n3, name: c, for: 500ms}\n"
                                    "- {at: 3s, heal: a}\n"
                                    "- {at: 4s, heal: all}\n"
                                    "- {at: 5s, kill: leader}\n"
                                    "- {at: 5s, pause: n2}\n"
                                    "- {at: 6s, restart: leader}\n"
                                    "- {at: 7s, resume: all}\n"
                                    "- {at: 8s, clock: {node: n1, offset: 1s}}\n"
                                    "- {at: 9s, clear: all}\n"
                                    "- {at: 10s, kill: [n1, n2]}\n"
                                    "- {at: 11s, restart: n1}\n"
                                    "- {at: 12s, restart: all}\n",
                                    NULL, 0);
    expect_timeline(&fixture, "{at: 1s, isolate: \"leader\", for: 2s, name: \"a\"}\n"
                              "{at: 2s, cut: \"n1->n2\", for: 2s, name: \"b\"}\n"
                              "{at: 2s, isolate: \"n3\", for: 500ms, name: \"c\"}\n"
                              "{at: 5s, kill: \"leader\", for: 1s}\n"
                              "{at: 5s, pause: \"n2\", for: 2s}\n"
                              "{at: 8s, clock: {node: \"n1\", offset: +1s}, for: 1s}\n"
                              "{at: 10s, kill: \"n1,n2\", for: 2s}\n"
                              "{at: 11s, restart: \"n1\"}\n");
}

/* The failure requires a kill of at least one second, a later pause, and 50 operations per
 * second. */
static bool needs_kill_and_pause(const struct experiment *experiment)
{
    bool killed = false, paused = false;
    for (size_t i = 0; i < experiment->step_count; i++) {
        killed |= experiment->steps[i].action == EXPERIMENT_KILL &&
                  experiment->steps[i].for_ns >= NS_PER_S;
        paused |= killed && experiment->steps[i].action == EXPERIMENT_PAUSE;
    }
    return paused && experiment->workload.rate_per_s >= 50;
}

static void a_hundred_faults_shrink_to_the_two_that_matter(void **state)
{
    (void)state;
    struct text timeline = {0};
    for (int i = 0; i < 100; i++)
        text_append(&timeline, "- {at: %dus, %s: n1, for: 1500ms}\n", 170001 * i,
                    i == 31   ? "kill"
                    : i == 77 ? "pause"
                              : "isolate");
    struct fixture fixture = create(text_get(&timeline), NULL, 0);
    assert_compare(minimize(&fixture.shrinker, needs_kill_and_pause), <, 200);
    const struct experiment *best = &fixture.shrinker.best;
    assert_int_equal(best->step_count, 2);
    assert_int_equal(best->seed, 7);
    assert_compare(best->duration_ns, <=, 1500 * NS_PER_MS);
    assert_int_equal(best->steps[1].at_ns % (100 * NS_PER_MS), 0);
    assert_int_equal(best->workload.rate_per_s, 50);
    assert_int_equal(best->workload.clients, 5);
    assert_int_equal(best->workload.keys, 1);
    shrinker_free(&fixture.shrinker);
    experiment_free(&fixture.experiment);
    text_free(&timeline);
}

static bool always(const struct experiment *experiment)
{
    (void)experiment;
    return true;
}

static void a_failure_may_need_no_fault(void **state)
{
    (void)state;
    struct fixture fixture = create("- {at: 0s, kill: n1}\n- {at: 0s, isolate: n2}\n", NULL, 0);
    minimize(&fixture.shrinker, always);
    assert_int_equal(fixture.shrinker.best.duration_ns, 100 * NS_PER_MS);
    expect_timeline(&fixture, "");
}

static void shrinking_replaces_node_names_with_roles(void **state)
{
    (void)state;
    /* n1 still claims to lead after n3 has taken over. */
    const struct check_role roles[] = {{0, 0, true, 1, false},
                                       {2500 * NS_PER_MS, 2, true, 2, false},
                                       {6 * NS_PER_S, 0, false, 2, false},
                                       {6 * NS_PER_S, 2, false, 3, false}};
    struct fixture fixture = create("- {at: 1s, split: 'n1,n4 / n2,n3,n5', name: a}\n"
                                    "- {at: 2s, pause: n2}\n"
                                    "- {at: 3s, cut: n1->n3, name: b}\n"
                                    "- {at: 4s, kill: [n4, n5]}\n"
                                    "- {at: 7s, kill: n3}\n",
                                    roles, 4);
    shrinker_begin_sweep(&fixture.shrinker);
    assert_true(fixture.shrinker.changes[0].changes_faults);
    assert_int_equal(fixture.shrinker.changes[0].kind, SHRINKER_ALL_ROLES);
    assert_int_not_equal(fixture.shrinker.changes[1].kind, SHRINKER_ALL_ROLES);
    shrinker_accept(&fixture.shrinker, 0, 1);
    assert_int_equal(fixture.shrinker.version_count, 2);
    assert_string_equal(fixture.shrinker.versions[0].steps[1].groups->members->name, "n2");
    expect_timeline(&fixture, "{at: 1s, split: \"leader,+1 / rest\", name: \"a\"}\n"
                              "{at: 2s, pause: \"follower\"}\n"
                              "{at: 3s, cut: \"+1->leader\", name: \"b\"}\n"
                              "{at: 4s, kill: \"n4,n5\"}\n"
                              "{at: 7s, kill: \"n3\"}\n");
}

static void a_single_node_keeps_its_name(void **state)
{
    (void)state;
    struct fixture fixture = create("- {at: 1s, kill: n1}\n", NULL, 0);
    shrinker_free(&fixture.shrinker);
    struct experiment single = fixture.experiment;
    single.cluster.node_count = 1;
    fixture.shrinker = shrinker_create(&single, &(struct check_role){0, 0, true, 1, false}, 1, 0);
    shrinker_begin_sweep(&fixture.shrinker);
    assert_int_not_equal(fixture.shrinker.changes[0].kind, SHRINKER_ALL_ROLES);
    expect_timeline(&fixture, "{at: 1s, kill: \"n1\"}\n");
}

static bool needs_a_fault(const struct experiment *experiment)
{
    return experiment->step_count > 0;
}

static void a_fault_keeps_its_minimum_length(void **state)
{
    (void)state;
    /* Each row has the original length and the minimum length after shrinking. */
    static const unsigned lengths_s[][2] = {{16, 10}, {4, 4}};
    for (size_t i = 0; i < 2; i++) {
        char timeline[64];
        snprintf(timeline, sizeof(timeline), "- {at: 3s, pause: n1, for: %us}\n", lengths_s[i][0]);
        struct fixture fixture = create(timeline, NULL, 0);
        shrinker_free(&fixture.shrinker);
        fixture.shrinker = shrinker_create(&fixture.experiment, NULL, 0, 10 * NS_PER_S);
        minimize(&fixture.shrinker, needs_a_fault);
        const struct experiment *best = &fixture.shrinker.best;
        assert_compare(best->steps[0].for_ns, >=, lengths_s[i][1] * NS_PER_S);
        assert_compare(best->duration_ns, <, (lengths_s[i][1] + 2) * NS_PER_S);
        shrinker_free(&fixture.shrinker);
        experiment_free(&fixture.experiment);
    }
}

static bool has_kill(const struct experiment *candidate)
{
    for (size_t i = 0; i < candidate->step_count; i++)
        if (candidate->steps[i].action == EXPERIMENT_KILL)
            return true;
    return false;
}

static void a_check_keeps_its_preparation_and_its_distance(void **state)
{
    (void)state;
    struct fixture fixture = create("- {at: 0s, run: prepare}\n"
                                    "- {at: 2s, pause: n2, for: 1s}\n"
                                    "- {at: 9s, kill: n1, for: 2s}\n"
                                    "- {at: end, check: {command: verify, retry: 1s}}\n",
                                    NULL, 0);
    fixture.shrinker.fault_min_ns = 10 * NS_PER_S;
    minimize(&fixture.shrinker, has_kill);
    assert_int_equal(fixture.shrinker.best.duration_ns, 20 * NS_PER_S);
    expect_timeline(&fixture,
                    "{at: 0s, run: {command: [\"prepare\"], within: 30s}}\n"
                    "{at: 9s, kill: \"n1\", for: 2s}\n"
                    "{at: end, check: {command: [\"verify\"], within: 30s, retry: 1s}}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_lasting_disk_faults_get_an_end),
        cmocka_unit_test(ending_steps_are_merged_into_fault_durations),
        cmocka_unit_test(a_hundred_faults_shrink_to_the_two_that_matter),
        cmocka_unit_test(a_failure_may_need_no_fault),
        cmocka_unit_test(shrinking_replaces_node_names_with_roles),
        cmocka_unit_test(a_check_keeps_its_preparation_and_its_distance),
        cmocka_unit_test(a_single_node_keeps_its_name),
        cmocka_unit_test(a_fault_keeps_its_minimum_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
