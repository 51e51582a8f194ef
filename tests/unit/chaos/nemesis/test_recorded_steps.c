/* Tests how recorded steps are played again: by role, as a branch, and as a variation. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/replay.h"
#include "chaos/nemesis/roles.h"
#include "chaos/nemesis/variation.h"
#include "proxy/base/monotonic.h"

#define HEAD                                                                                       \
    "name: test\nduration: 12s\nexpect: [linearizable]\nworkload: {kind: register, clients: 3}\n"  \
    "cluster: {nodes: 3, command: [raftkv], ports: {client: 6379}, leader: 'role:leader'}\n"
#define RANDOM HEAD "nemesis: {faults: [kill, partition], interval: 500ms}\n"

struct fake {
    size_t leader, later_leader; /* The second one leads from change_ms on, unless that is 0. */
    uint64_t change_ms, seed, now_ms;
    node_set down;
    struct experiment experiment;
    struct experiment_recording recording;
    uint64_t loaded_ms;
    bool has_branched;
    char steps[8192], replay[16384];
};

static uint64_t now(void *context)
{
    return NS_PER_S + ((struct fake *)context)->now_ms * NS_PER_MS;
}

static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    (void)error;
    ((struct fake *)context)->now_ms = (until_ns - NS_PER_S + NS_PER_MS - 1) / NS_PER_MS;
    return 0;
}

static enum cluster_node_state node_state(void *context, size_t node)
{
    return node_set_has(((struct fake *)context)->down, node) ? CLUSTER_DOWN : CLUSTER_RUNNING;
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    const struct fake *fake = context;
    *term = 1;
    return node ==
           (fake->change_ms && fake->now_ms >= fake->change_ms ? fake->later_leader : fake->leader);
}

static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    (void)context, (void)change, (void)error;
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)context, (void)rule, (void)evidence, (void)error;
    return 1;
}

static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct fake *fake = context;
    (void)error;
    fake->down = step->action == EXPERIMENT_KILL ? fake->down | nodes : fake->down & ~nodes;
    return 0;
}

static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    (void)context, (void)step, (void)node, (void)outcome, (void)error;
    return 0;
}

static void note_step(void *context, const struct nemesis_record *record)
{
    struct fake *fake = context;
    size_t length = strlen(fake->steps);
    snprintf(fake->steps + length, sizeof(fake->steps) - length, "%u %s; ", (unsigned)fake->now_ms,
             record->description);
}

static struct experiment_recording load(void *context)
{
    struct fake *fake = context;
    fake->loaded_ms = fake->now_ms;
    return fake->recording;
}

static void note_branch(void *context, uint64_t duration_ns)
{
    (void)duration_ns;
    ((struct fake *)context)->has_branched = true;
}

static struct experiment parse(const char *text)
{
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse(text, strlen(text), "test", &experiment, &error) < 0)
        fail_msg("%s: %s\n%s", error.place, error.message, text);
    return experiment;
}

static void write_replay(const char *text, const struct experiment *experiment, struct fake *fake)
{
    struct text out = {0};
    assert_int_equal(experiment_write(text, strlen(text), experiment, NULL, 0, &out, NULL), 0);
    snprintf(fake->replay, sizeof(fake->replay), "%s", text_get(&out));
    text_free(&out);
}

static void play(struct fake *fake, const char *text)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .wait = wait_until,
                                                         .state = node_state,
                                                         .leads = leads,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .signal = send_signal,
                                                         .confirm = confirm};
    struct report_role_change role = {.node = fake->leader, .role = "leader"};
    struct observations observed = {.roles = &role, .role_count = 1};
    struct experiment replay = fake->experiment = parse(text);
    struct error error = {0};
    struct nemesis *nemesis = nemesis_create(
        &(struct nemesis_setup){.experiment = &fake->experiment,
                                .cluster = {&operations, .context = fake},
                                .seed = fake->seed,
                                .start_ns = now(fake),
                                .branch = {branch_find(&fake->recording), fake, load, note_branch},
                                .events = {.context = fake, .on_step = note_step}});
    if (nemesis_play(nemesis, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    observed.records = nemesis_records(nemesis, &observed.record_count);
    replay_timeline(observed.records, observed.record_count, NS_PER_S, false, &replay);
    roles_record(&observed, &replay);
    write_replay(text, &replay, fake);
    free(replay.steps);
    nemesis_destroy(nemesis);
    experiment_free(&fake->experiment);
}

/* A real replay rounds its times. */
static void assert_same_steps(char *a, char *b, long tolerance_ms)
{
    while (*a && *b) {
        long difference_ms = labs(strtol(a, &a, 10) - strtol(b, &b, 10));
        size_t length = strcspn(a, ";") + 2;
        if (difference_ms > tolerance_ms || strncmp(a, b, length) != 0)
            fail_msg("'%.60s' is %ld ms from '%.60s'", a, difference_ms, b);
        a += length;
        b += length;
    }
    assert_string_equal(a, b);
}

static void a_timeline_keeps_its_roles_and_its_names(void **state)
{
    (void)state;
    struct fake first = {0}, second = {.leader = 1};
    play(&first,
         HEAD "timeline: [{at: 1s, kill: leader}, {at: 2s, restart: leader}, {at: 3s, kill: n1}]");
    play(&second, first.replay);
    assert_string_equal(second.steps, "1000 kill n2; 2000 restart n2; 3000 kill n1; ");
}

static void random_faults_hit_the_same_roles_under_another_leader(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct fake first = {.seed = seed}, second = {.leader = 2}, third = {0};
        play(&first, RANDOM);
        play(&second, first.replay);
        play(&third, second.replay);
        assert_non_null(strstr(second.replay, "leader: \"n3\""));
        assert_string_not_equal(second.steps, first.steps);
        assert_same_steps(third.steps, first.steps, 3);
    }
}

static void a_step_waits_for_an_election_but_not_forever(void **state)
{
    (void)state;
    const char *text =
        HEAD "timeline: [{at: 1s, kill: n1, leader: n1}, {at: 2s, kill: n2, leader: unknown}]";
    struct fake late = {.leader = 3, .later_leader = 1, .change_ms = 1500}, never = {.leader = 3};
    play(&late, text);
    assert_string_equal(late.steps, "1500 kill n2; 2500 kill n1; ");
    play(&never, text);
    assert_string_equal(never.steps, "4000 kill n1; 5000 kill n2; ");
}

static void a_replay_spares_what_its_run_has_spared(void **state)
{
    (void)state;
    struct fake majority = {.later_leader = 1, .change_ms = 1500}, named = {0};
    play(&majority,
         HEAD "timeline: [{at: 1s, isolate: n1, leader: n1}, {at: 2s, kill: n1, leader: n1}]");
    assert_non_null(strstr(majority.steps, "2000 kill n1;"));
    play(&named, HEAD "nemesis: {faults: [kill], spare: n3}");
    assert_null(strstr(named.replay, ", leader:"));
}

static void a_branch_plays_the_recorded_steps_without_the_omitted_ones(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct fake first = {.seed = seed}, plain = {0};
        play(&first, RANDOM);
        struct experiment recorded = parse(first.replay), edited = parse(first.replay);
        struct fake branch = {.seed = seed, .recording = experiment_record(&recorded)};
        size_t index = seed % recorded.step_count;
        recorded.steps[index].is_omitted = true;
        play(&branch, RANDOM);
        assert_true(branch.has_branched);
        assert_int_equal(branch.loaded_ms, edited.steps[index].at_ns / NS_PER_MS);
        experiment_free_step(&edited.steps[index]);
        memmove(edited.steps + index, edited.steps + index + 1,
                (--edited.step_count - index) * sizeof(*edited.steps));
        write_replay(RANDOM, &edited, &first);
        play(&plain, first.replay);
        assert_same_steps(branch.steps, plain.steps, 3);
        experiment_free(&recorded);
        experiment_free(&edited);
    }
}

static void a_run_with_other_faults_does_not_branch(void **state)
{
    (void)state;
    struct experiment recorded = parse(HEAD "timeline: [{at: 1s, pause: n1}, {at: 2s, kill: n1}]");
    struct fake first = {0}, branch = {.recording = experiment_record(&recorded)};
    recorded.steps[1].is_omitted = true;
    play(&first, RANDOM);
    play(&branch, RANDOM);
    assert_false(branch.has_branched);
    assert_string_equal(branch.steps, first.steps);
    experiment_free(&recorded);
}

static void a_variation_has_the_same_steps_in_the_same_order(void **state)
{
    (void)state;
    unsigned moved = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct fake first = {.seed = seed}, varied = {0};
        play(&first, RANDOM);
        struct experiment recorded = parse(first.replay);
        variation_apply(&recorded, seed);
        write_replay(RANDOM, &recorded, &first);
        play(&varied, first.replay);
        moved += strcmp(first.steps, varied.steps) != 0;
        assert_same_steps(first.steps, varied.steps, 2500);
        experiment_free(&recorded);
    }
    assert_compare(moved, >=, 36);
}

static void a_timeline_of_the_user_moves_only_as_a_whole(void **state)
{
    (void)state;
    struct experiment varied =
        parse(HEAD "timeline: [{at: 1s, kill: n1, for: 2s}, {at: 4s, kill: n2}]");
    variation_apply(&varied, 2);
    uint64_t shift_ns = varied.steps[0].at_ns - NS_PER_S;
    assert_in_range(shift_ns, 1, NS_PER_S / 2);
    assert_int_equal(varied.steps[0].for_ns, 2 * NS_PER_S);
    assert_int_equal(varied.steps[1].at_ns, 4 * NS_PER_S + shift_ns);
    assert_int_equal(varied.duration_ns, 12 * NS_PER_S + shift_ns);
    experiment_free(&varied);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_timeline_keeps_its_roles_and_its_names),
        cmocka_unit_test(random_faults_hit_the_same_roles_under_another_leader),
        cmocka_unit_test(a_step_waits_for_an_election_but_not_forever),
        cmocka_unit_test(a_replay_spares_what_its_run_has_spared),
        cmocka_unit_test(a_branch_plays_the_recorded_steps_without_the_omitted_ones),
        cmocka_unit_test(a_run_with_other_faults_does_not_branch),
        cmocka_unit_test(a_variation_has_the_same_steps_in_the_same_order),
        cmocka_unit_test(a_timeline_of_the_user_moves_only_as_a_whole),
    };
    return cmocka_run_group_tests_name("recorded steps", tests, NULL, NULL);
}
