/* These tests shrink a run whose failure recurs only with some probability. Nothing is run: a
 * seeded random number decides each attempt. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "chaos/nemesis/minimizer.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

enum { TRIALS = 100, FAULTS = 12 };

struct world {
    struct minimizer minimizer;
    struct random_stream random;
    unsigned percent; /* how often the original fails */
    bool kill_suffices;
};

struct results {
    unsigned reliable; /* the trials whose result fails as often as the original */
    unsigned reduced;  /* those of them whose result is also short and has only two faults */
    uint64_t runs;
};

/* The failure takes a kill, and two seconds after it in which it can be noticed. It is ten times
 * rarer without the pause that widens the race. */
static unsigned percent_of(const struct world *world, const struct experiment *experiment)
{
    bool paused = world->kill_suffices;
    for (size_t i = 0; i < experiment->step_count; i++) {
        const struct experiment_step *step = &experiment->steps[i];
        paused |= step->action == EXPERIMENT_PAUSE;
        if (step->action == EXPERIMENT_KILL &&
            step->at_ns + 2 * NS_PER_S <= experiment->duration_ns)
            return paused ? world->percent : world->percent / 10;
    }
    return 0;
}

static bool run(void *context)
{
    struct world *world = context;
    struct minimizer *minimizer = &world->minimizer;
    bool wants_more = true;
    for (size_t i = 0; wants_more && i < minimizer->count; i++) {
        struct experiment tried = minimizer_experiment(minimizer, i);
        bool failed = random_below(random_next(&world->random), 100) < percent_of(world, &tried);
        wants_more = minimizer_take(minimizer, i, failed);
        free(tried.steps);
    }
    return true;
}

static void parse_original(struct experiment *experiment)
{
    struct text text = {0};
    struct error error = {0};
    text_append(&text, "name: test\nduration: 30s\nexpect: [linearizable]\n"
                       "cluster: {nodes: 3, command: [raftkv], ports: {client: 1, peer: 2}}\n"
                       "workload: {kind: register, clients: 3, rate: 100}\ntimeline:\n");
    for (int i = 0; i < FAULTS; i++)
        text_append(&text, "- {at: %ds, %s: n1, for: 1s}\n", 2 * i + 1,
                    i == 3   ? "pause"
                    : i == 4 ? "kill"
                             : "isolate");
    if (experiment_parse(text_get(&text), text.length, "test", experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    text_free(&text);
}

static struct results shrink_many_times(unsigned percent, bool measures, bool kill_suffices)
{
    struct experiment original;
    struct results results = {0};
    parse_original(&original);
    for (uint64_t seed = 0; seed < TRIALS; seed++) {
        struct world world = {{.context = &world, .run = run},
                              {.key = random_key_fold(seed, percent)},
                              percent,
                              kill_suffices};
        struct minimizer *minimizer = &world.minimizer;
        minimizer->shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S);
        if (measures && !minimizer_isolate(minimizer, &(struct suspect_clues){0}))
            minimizer_measure(minimizer);
        minimizer_reduce(minimizer);
        minimizer_confirm(minimizer);
        const struct experiment *best = &minimizer->shrinker.best;
        bool is_reliable = percent_of(&world, best) == percent;
        results.reliable += is_reliable;
        results.reduced += is_reliable && best->step_count == 2u - kill_suffices &&
                           best->duration_ns <= 5 * NS_PER_S;
        results.runs += minimizer->runs;
        minimizer_free(minimizer);
    }
    experiment_free(&original);
    return results;
}

static void a_rare_failure_shrinks_to_its_cause(void **state)
{
    (void)state;
    struct results measured = shrink_many_times(20, true, false);
    assert_compare(measured.reduced, >=, 60);
    assert_compare(measured.reliable, >=, 90);
    /* Without the measurement, every candidate is treated as if the original always failed. */
    assert_compare(shrink_many_times(20, false, false).reduced, <=, 10);
}

static void a_reliable_failure_needs_few_runs(void **state)
{
    (void)state;
    struct results results = shrink_many_times(100, true, false);
    assert_compare(results.reduced, >=, 85);
    assert_compare(results.runs / TRIALS, <=, 100);
}

static void an_unreliable_single_fault_is_found(void **state)
{
    (void)state;
    assert_compare(shrink_many_times(70, true, true).reduced, >=, 90);
}

/* Every change of the experiment or of its seed gives an independent result. */
static bool fails_in_virtual_time(const struct world *world, const struct experiment *experiment)
{
    const struct experiment_workload *load = &experiment->workload;
    uint64_t key = random_key_fold(world->random.key, experiment->seed);
    key = random_key_fold(key, experiment->duration_ns + load->rate_per_s + load->keys);
    for (size_t i = 0; i < experiment->step_count; i++)
        key = random_key_fold(key, experiment->steps[i].at_ns);
    return random_below(key, 100) < percent_of(world, experiment);
}

static bool run_in_virtual_time(void *context)
{
    struct world *world = context;
    bool wants_more = true;
    for (size_t i = 0; wants_more && i < world->minimizer.count; i++) {
        struct experiment tried = minimizer_experiment(&world->minimizer, i);
        wants_more = minimizer_take(&world->minimizer, i, fails_in_virtual_time(world, &tried));
        free(tried.steps);
    }
    return true;
}

static void a_rare_failure_in_virtual_time_keeps_a_seed_that_fails(void **state)
{
    (void)state;
    struct experiment original;
    unsigned reduced = 0;
    parse_original(&original);
    for (uint64_t seed = 0; seed < TRIALS; seed++) {
        struct world world = {{.context = &world,
                               .run = run_in_virtual_time,
                               .is_deterministic = true,
                               .is_slow = true,
                               .budget_ns = UINT64_MAX},
                              {.key = random_key_fold(seed, 1)},
                              .percent = 30};
        struct minimizer *minimizer = &world.minimizer;
        minimizer->shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S);
        minimizer_isolate(minimizer, &(struct suspect_clues){.failure_ns = 12 * NS_PER_S});
        minimizer_measure(minimizer);
        minimizer_reduce(minimizer);
        minimizer_confirm(minimizer);
        assert_true(minimizer->reproduced &&
                    fails_in_virtual_time(&world, &minimizer->shrinker.best));
        reduced += minimizer->shrinker.best.step_count <= 2;
        minimizer_free(minimizer);
    }
    experiment_free(&original);
    assert_compare(reduced, >=, 80);
}

/* The original history is lucky: it fails whenever it has the kill. */
static bool run_with_branches(void *context)
{
    struct world *world = context;
    if (!world->minimizer.count || !world->minimizer.attempts->is_branch)
        return run_in_virtual_time(context);
    struct experiment tried = minimizer_experiment(&world->minimizer, 0);
    minimizer_take(&world->minimizer, 0, percent_of(world, &tried) > 0);
    free(tried.steps);
    return true;
}

static void a_result_that_fails_often_is_preferred_to_a_smaller_one(void **state)
{
    (void)state;
    struct experiment original;
    unsigned reliable = 0;
    parse_original(&original);
    for (uint64_t seed = 0; seed < TRIALS; seed++) {
        struct world world = {{.context = &world,
                               .run = run_with_branches,
                               .is_deterministic = true,
                               .is_slow = true,
                               .budget_ns = UINT64_MAX},
                              {.key = random_key_fold(seed, 1)},
                              .percent = 70};
        struct minimizer *minimizer = &world.minimizer;
        const struct experiment *best = &minimizer->shrinker.best;
        minimizer->shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S);
        assert_true(minimizer_omit(minimizer));
        assert_int_equal(best->step_count, 1);
        assert_compare(minimizer->runs, <=, 6);
        minimizer_measure(minimizer);
        minimizer_reduce(minimizer);
        assert_in_range(minimizer_confirm(minimizer).runs, 5, 10);
        assert_true(best->steps == minimizer->branch || fails_in_virtual_time(&world, best));
        reliable += percent_of(&world, best) == 70 && best->step_count <= 3;
        minimizer_free(minimizer);
    }
    experiment_free(&original);
    assert_compare(reliable, >=, 75);
}

/* In this run, one kill among twenty faults always causes the failure. */
struct lineup {
    struct minimizer minimizer;
    const char *expectation;
    unsigned culprit;
    bool needs_its_time;
    uint64_t fails_below_ns; /* A shorter run fails even without faults. */
    struct suspect_clues clues;
};

static bool run_lineup(void *context)
{
    struct lineup *lineup = context;
    bool wants_more = true;
    for (size_t i = 0; wants_more && i < lineup->minimizer.count; i++) {
        struct experiment tried = minimizer_experiment(&lineup->minimizer, i);
        bool failed = tried.duration_ns < lineup->fails_below_ns;
        for (size_t k = 0; k < tried.step_count; k++)
            failed |= tried.steps[k].action == EXPERIMENT_KILL &&
                      (!lineup->needs_its_time ||
                       tried.steps[k].at_ns >= (2 * lineup->culprit + 1) * NS_PER_S);
        wants_more = minimizer_take(&lineup->minimizer, i, failed);
        free(tried.steps);
    }
    return true;
}

struct outcome {
    bool is_refused, is_culprit;
    uint64_t faults, duration_ns, runs, isolation_runs;
};

static void parse_lineup(const char *expectation, unsigned culprit, struct experiment *experiment)
{
    struct text text = {0};
    text_append(&text,
                "name: test\nduration: 60s\nexpect: [%s]\nworkload: {kind: register, clients: 3}\n"
                "cluster: {nodes: 3, command: [raftkv], ports: {client: 1}}\ntimeline:\n",
                expectation);
    for (unsigned i = 0; i < 20; i++)
        text_append(&text, "- {at: %us, %s: n1, for: 1s}\n", 2 * i + 1,
                    i == culprit ? "kill" : "isolate");
    assert_int_equal(experiment_parse(text.data, text.length, "test", experiment, NULL), 0);
    text_free(&text);
}

static struct outcome shrink_lineup(struct lineup lineup)
{
    struct experiment original;
    struct minimizer *minimizer = &lineup.minimizer;
    parse_lineup(lineup.expectation, lineup.culprit, &original);
    *minimizer = (struct minimizer){.shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S),
                                    .context = &lineup,
                                    .run = run_lineup};
    bool is_refused = !minimizer_check_original(minimizer);
    if (!is_refused) {
        if (!minimizer_isolate(minimizer, &lineup.clues))
            minimizer_measure(minimizer);
        minimizer_reduce(minimizer);
        assert_int_equal(minimizer_confirm(minimizer).failures, 10);
    }
    const struct experiment *best = &minimizer->shrinker.best;
    assert_true(minimizer->is_controlled || !best->step_count);
    struct outcome outcome = {
        is_refused,       best->step_count == 1 && best->steps->action == EXPERIMENT_KILL,
        best->step_count, best->duration_ns,
        minimizer->runs,  minimizer->isolation_runs};
    minimizer_free(minimizer);
    experiment_free(&original);
    return outcome;
}

static void one_of_twenty_faults_takes_at_most_ten_runs(void **state)
{
    (void)state;
    static const char *const expectations[] = {"linearizable", "recovers within 1s",
                                               "availability at least 90%"};
    for (unsigned culprit = 0; culprit < 20; culprit++)
        for (unsigned variant = 0; variant < 3 * 3 * 2; variant++) {
            /* The failure has no known time, shows at once, or shows at the end. */
            const uint64_t times_s[] = {0, 2 * culprit + 2, 60};
            struct outcome outcome = shrink_lineup(
                (struct lineup){.expectation = expectations[variant % 3],
                                .culprit = culprit,
                                .needs_its_time = variant >= 9,
                                .clues.failure_ns = times_s[variant / 3 % 3] * NS_PER_S});
            assert_true(outcome.is_culprit);
            assert_compare(outcome.runs, <=, 10);
        }
}

static void clues_save_runs_but_may_be_wrong(void **state)
{
    (void)state;
    struct suspect_facts facts[20] = {[6].had_no_effect = true, [7].had_no_effect = true};
    struct lineup lineup = {
        .expectation = "linearizable", .culprit = 5, .clues = {16 * NS_PER_S, facts, 20}};
    assert_int_equal(shrink_lineup(lineup).isolation_runs, 3);
    for (lineup.culprit = 7; lineup.culprit < 9; lineup.culprit++)
        assert_true(shrink_lineup(lineup).is_culprit);
}

static void only_a_violation_of_safety_may_need_no_fault(void **state)
{
    (void)state;
    struct lineup lineup = {.expectation = "linearizable", .fails_below_ns = UINT64_MAX};
    assert_int_equal(shrink_lineup(lineup).faults, 0);
    lineup.expectation = "recovers within 1s";
    assert_true(shrink_lineup(lineup).is_refused);
    lineup.fails_below_ns = 50 * NS_PER_S;
    struct outcome outcome = shrink_lineup(lineup);
    assert_true(outcome.is_culprit);
    assert_compare(outcome.duration_ns, >=, lineup.fails_below_ns);
}

/* The ninth of twenty faults causes a violation, which is dated at `dated_fault`. */
struct dated_lineup {
    struct minimizer minimizer;
    unsigned dated_fault;
    bool is_fragile; /* A branch fails only if it has all the faults before the culprit. */
    size_t first_steps;
    uint64_t first_duration_ns, total_ns; /* The first two describe the first branch. */
};
enum { CULPRIT = 8 };

static bool run_dated_lineup(void *context)
{
    struct dated_lineup *lineup = context;
    bool wants_more = true;
    for (size_t i = 0; wants_more && i < lineup->minimizer.count; i++) {
        struct experiment tried = minimizer_experiment(&lineup->minimizer, i);
        bool is_branch = lineup->minimizer.attempts[i].is_branch, failed = false;
        for (size_t k = 0; k < tried.step_count; k++)
            failed |= tried.steps[k].action == EXPERIMENT_KILL &&
                      tried.steps[k].at_ns + 6 * NS_PER_S < tried.duration_ns &&
                      (!lineup->is_fragile || (is_branch ? k == CULPRIT : tried.seed % 3 == 0));
        if (is_branch && !lineup->first_steps) {
            lineup->first_steps = tried.step_count;
            lineup->first_duration_ns = tried.duration_ns;
        }
        lineup->total_ns += tried.duration_ns;
        wants_more = minimizer_take(&lineup->minimizer, i, failed);
        free(tried.steps);
    }
    return true;
}

/* Checks that only the culprit is left. */
static void omit_from_dated_lineup(struct dated_lineup *lineup)
{
    struct experiment original;
    struct suspect_facts facts[20] = {0};
    struct suspect_clues clues = {(2 * lineup->dated_fault + 1) * NS_PER_S, facts, 20};
    struct minimizer *minimizer = &lineup->minimizer;
    for (unsigned i = 0; i < 20; i++)
        facts[i].is_late = i > lineup->dated_fault;
    parse_lineup("recovers within 5s", CULPRIT, &original);
    *minimizer = (struct minimizer){.shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S),
                                    .is_deterministic = true,
                                    .is_slow = true,
                                    .context = lineup,
                                    .run = run_dated_lineup};
    if (!minimizer_cut(minimizer, &clues))
        assert_true(minimizer_check_original(minimizer) && minimizer_omit(minimizer));
    assert_true(minimizer->is_controlled);
    assert_int_equal(minimizer->shrinker.best.step_count, 1);
    assert_int_equal(minimizer->shrinker.best.steps->action, EXPERIMENT_KILL);
    minimizer_free(minimizer);
    experiment_free(&original);
}

static void everything_after_the_violation_and_its_deadline_is_dropped_first(void **state)
{
    (void)state;
    struct dated_lineup lineup = {.dated_fault = CULPRIT};
    omit_from_dated_lineup(&lineup);
    assert_int_equal(lineup.first_steps, CULPRIT + 1);
    assert_int_equal(lineup.first_duration_ns, (18 + 5 + 2) * NS_PER_S);
    assert_compare(lineup.total_ns, <=, 3 * lineup.first_duration_ns);
}

static void a_violation_that_is_dated_too_early_costs_only_runs(void **state)
{
    (void)state;
    struct dated_lineup lineup = {.dated_fault = 2};
    omit_from_dated_lineup(&lineup);
    assert_int_equal(lineup.first_steps, 3);
}

static void a_fault_that_needs_a_lucky_moment_is_tried_alone(void **state)
{
    (void)state;
    struct dated_lineup lineup = {.dated_fault = CULPRIT, .is_fragile = true};
    omit_from_dated_lineup(&lineup);
    assert_compare(lineup.total_ns, <=, 4 * lineup.first_duration_ns);
}

/* The recorded tear rarely causes the failure, whereas that of an even seed always does. */
static bool run_torn(void *context)
{
    struct world *world = context;
    struct minimizer *minimizer = &world->minimizer;
    bool wants_more = true;
    for (size_t i = 0; wants_more && i < minimizer->count; i++) {
        struct experiment tried = minimizer_experiment(minimizer, i);
        bool is_lucky = random_below(random_next(&world->random), 100) < world->percent;
        wants_more = minimizer_take(minimizer, i,
                                    tried.step_count &&
                                        (tried.steps->disk.seed ? is_lucky : tried.seed % 2 == 0));
        free(tried.steps);
    }
    return true;
}

static void a_torn_write_is_reseeded_to_fail_more_often(void **state)
{
    (void)state;
    static const char text[] =
        "name: test\nseed: 1\nduration: 5s\nexpect: [linearizable]\n"
        "cluster: {nodes: 1, command: [raftkv], ports: {client: 1}}\n"
        "workload: {kind: register, clients: 1}\n"
        "timeline: [{at: 1s, power-off: {node: n1, torn: true, seed: 5}, for: 1s}]\n";
    struct experiment original;
    struct error error = {0};
    struct world world = {{.context = &world, .run = run_torn}, {0}, 20, false};
    if (experiment_parse(text, sizeof(text) - 1, "test", &original, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    world.minimizer.shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S);
    minimizer_measure(&world.minimizer);
    minimizer_reduce(&world.minimizer);
    struct minimizer_tally tally = minimizer_confirm(&world.minimizer);
    assert_compare(tally.runs, >=, 10);
    assert_int_equal(tally.failures, tally.runs / 2); /* The variations have other seeds. */
    assert_int_equal(world.minimizer.shrinker.best.steps->disk.seed, 0);
    assert_int_equal(world.minimizer.shrinker.best.seed % 2, 0);
    minimizer_free(&world.minimizer);
    experiment_free(&original);
}

/* The time runs out while the first attempt runs. The second has already failed by then. */
static bool run_out_of_time(void *context)
{
    struct world *world = context;
    minimizer_take(&world->minimizer, 1, true);
    return false;
}

static void a_cancelled_attempt_does_not_inherit_the_failure_of_the_next(void **state)
{
    (void)state;
    struct experiment original;
    struct world world = {.minimizer = {.is_deterministic = true,
                                        .budget_ns = UINT64_MAX,
                                        .context = &world,
                                        .run = run_out_of_time}};
    parse_original(&original);
    world.minimizer.shrinker = shrinker_create(&original, NULL, 0, 0);
    minimizer_reduce(&world.minimizer);
    assert_false(world.minimizer.reproduced);
    assert_int_equal(world.minimizer.shrinker.version_count, 1);
    minimizer_free(&world.minimizer);
    experiment_free(&original);
}

static void a_compound_fault_is_first_tried_as_a_whole(void **state)
{
    (void)state;
    struct experiment original;
    struct world world = {{.context = &world, .run = run}, .percent = 100};
    parse_original(&original);
    for (size_t i = 2; i <= 4; i++) {
        original.steps[i].awaited_writes = 1;
        original.steps[i].for_ns = (i < 4 ? 2 : 1) * NS_PER_S;
    }
    world.minimizer.shrinker = shrinker_create(&original, NULL, 0, 10 * NS_PER_S);
    minimizer_isolate(&world.minimizer, &(struct suspect_clues){.failure_ns = 12 * NS_PER_S});
    assert_int_equal(world.minimizer.runs, 1);
    assert_int_equal(world.minimizer.shrinker.best.step_count, 3);
    assert_int_equal(world.minimizer.shrinker.best.duration_ns, 9 * NS_PER_S);
    minimizer_free(&world.minimizer);
    experiment_free(&original);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_compound_fault_is_first_tried_as_a_whole),
        cmocka_unit_test(a_rare_failure_shrinks_to_its_cause),
        cmocka_unit_test(a_result_that_fails_often_is_preferred_to_a_smaller_one),
        cmocka_unit_test(a_rare_failure_in_virtual_time_keeps_a_seed_that_fails),
        cmocka_unit_test(a_reliable_failure_needs_few_runs),
        cmocka_unit_test(an_unreliable_single_fault_is_found),
        cmocka_unit_test(one_of_twenty_faults_takes_at_most_ten_runs),
        cmocka_unit_test(clues_save_runs_but_may_be_wrong),
        cmocka_unit_test(only_a_violation_of_safety_may_need_no_fault),
        cmocka_unit_test(everything_after_the_violation_and_its_deadline_is_dropped_first),
        cmocka_unit_test(a_violation_that_is_dated_too_early_costs_only_runs),
        cmocka_unit_test(a_fault_that_needs_a_lucky_moment_is_tried_alone),
        cmocka_unit_test(a_torn_write_is_reseeded_to_fail_more_often),
        cmocka_unit_test(a_cancelled_attempt_does_not_inherit_the_failure_of_the_next),
    };
    return cmocka_run_group_tests_name("minimizer", tests, NULL, NULL);
}
