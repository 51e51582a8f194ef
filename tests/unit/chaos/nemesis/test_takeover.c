/* Plays faults with `until` against a fake cluster that fails over after a given time. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/nemesis/replay.h"
#include "chaos/nemesis/roles.h"
#include "proxy/base/monotonic.h"

#define ROLES ", leader: 'role:leader'"
#define ISOLATE "{at: 1s, isolate: leader, until: new leader"

/* n1 claims to lead. Times are milliseconds since the start of the timeline. */
struct fake {
    uint64_t takeover_ms;    /* Unless this is 0, n2 also leads from then on. */
    bool has_stale_leader;   /* n3 claims to lead an earlier term. */
    uint64_t resignation_ms; /* Unless this is 0, n1 stops leading then. */
    const char *expectation;
    bool has_known_timeouts, lacks_roles, lacks_terms, has_several_leaders;
    uint64_t seed, now_ms;
    node_set down, paused, nodes_at_5s;
    struct experiment experiment;
    struct nemesis *nemesis;
    struct text steps;
    struct error error;
};

static uint64_t now(void *context)
{
    return NS_PER_S + ((struct fake *)context)->now_ms * NS_PER_MS;
}

static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    (void)error;
    assert_compare(until_ns, >, now(context));
    ((struct fake *)context)->now_ms = (until_ns - NS_PER_S + NS_PER_MS - 1) / NS_PER_MS;
    return 0;
}

static enum cluster_node_state node_state(void *context, size_t node)
{
    const struct fake *fake = context;
    if (node_set_has(fake->down, node))
        return CLUSTER_DOWN;
    return node_set_has(fake->paused, node) ? CLUSTER_PAUSED : CLUSTER_RUNNING;
}

static bool leads(void *context, size_t node, uint64_t *term)
{
    const struct fake *fake = context;
    const bool claims[] = {!fake->resignation_ms || fake->now_ms < fake->resignation_ms,
                           fake->takeover_ms && fake->now_ms >= fake->takeover_ms,
                           fake->has_stale_leader};
    *term = fake->lacks_terms ? 0 : (node + 1) % 3;
    return claims[node];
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
    fake->paused = step->action == EXPERIMENT_PAUSE ? fake->paused | nodes : fake->paused & ~nodes;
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
    if (fake->now_ms == 5000 && !step_ends_fault(record->step))
        fake->nodes_at_5s = record->nodes;
    text_append(&fake->steps, "%u %s; ", (unsigned)fake->now_ms,
                step_action_name(record->step->action));
}

static int parse(struct fake *fake, const char *faults)
{
    struct text text = {0};
    text_append(&text,
                "name: test\nduration: 20s\nexpect: [%s]\n"
                "workload: {kind: register, clients: 3}\n"
                "cluster: {nodes: 3, command: [raftkv], ports: {client: 6379}%s}\n%s",
                fake->expectation ?: "linearizable", fake->lacks_roles ? "" : ROLES, faults);
    int code = experiment_parse(text.data, text.length, "test", &fake->experiment, &fake->error);
    text_free(&text);
    return code;
}

static void start(struct fake *fake, const char *faults)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .wait = wait_until,
                                                         .state = node_state,
                                                         .leads = leads,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .signal = send_signal,
                                                         .confirm = confirm};
    if (parse(fake, faults) < 0)
        fail_msg("%s", fake->error.message);
    fake->nemesis = nemesis_create(&(struct nemesis_setup){
        .experiment = &fake->experiment,
        .cluster = {&operations, fake, .has_unknown_timeouts = !fake->has_known_timeouts},
        .seed = fake->seed,
        .start_ns = now(fake),
        .has_single_leader = !fake->has_several_leaders,
        .events = {.context = fake, .on_step = note_step}});
}

static void play(struct fake *fake, const char *faults)
{
    start(fake, faults);
    assert_int_equal(nemesis_play(fake->nemesis, &fake->error), 0);
    text_append(&fake->steps, "%u end", (unsigned)fake->now_ms);
    assert_compare(fake->now_ms * NS_PER_MS, <=,
                   fake->experiment.duration_ns + experiment_longest_halt_ns(&fake->experiment));
}

static void forget(struct fake *fake)
{
    nemesis_destroy(fake->nemesis);
    experiment_free(&fake->experiment);
    text_free(&fake->steps);
}

static void expect_steps(struct fake fake, const char *faults, const char *steps)
{
    play(&fake, faults);
    assert_string_equal(text_get(&fake.steps), steps);
    forget(&fake);
}

static void the_whole_timeline_waits_for_the_new_leader(void **state)
{
    (void)state;
    expect_steps(
        (struct fake){.takeover_ms = 31000},
        "timeline: [{at: 0s, delay: {link: n2->n3, by: 1ms}, for: 2s}, " ISOLATE
        ", for: 3s}, {at: 1001ms, pause: n3, for: 5s}]",
        "0 fault; 1000 isolate; 31001 pause; 32000 clear; 34000 heal; 36001 resume; 50000 end");
    expect_steps((struct fake){.takeover_ms = 4000},
                 "timeline: [{at: 1s, kill: leader, until: new leader}]",
                 "1000 kill; 6000 restart; 23000 end");
}

/* n1 goes on claiming to lead after n2 has taken over. Returns the nodes of the step at 5 s. */
static node_set select_after_failover(const char *faults)
{
    struct fake fake = {.takeover_ms = 2000, .lacks_terms = true};
    play(&fake, faults);
    node_set nodes = fake.nodes_at_5s;
    forget(&fake);
    return nodes;
}

static void without_terms_the_leader_is_the_successor_of_a_deposed_one(void **state)
{
    static const char *const timelines[] = {
        "timeline: [{at: 1s, isolate: leader, for: 9s}, {at: 5s, kill: leader}]",
        "timeline: [{at: 1s, isolate: leader, for: 4s}, {at: 5s, isolate: leader, for: 1s}]",
        "timeline: [{at: 1s, isolate: n1, for: 3s}, {at: 5s, kill: leader}]",
        "timeline: [{at: 1s, pause: leader, for: 3s}, {at: 5s, kill: leader}]",
    };
    (void)state;
    for (size_t i = 0; i < sizeof(timelines) / sizeof(timelines[0]); i++)
        assert_int_equal(select_after_failover(timelines[i]), node_set_of(1));
    assert_int_equal(select_after_failover("timeline: [{at: 0s, isolate: n2, for: 500ms}, "
                                           "{at: 1s, isolate: leader, for: 3s}, "
                                           "{at: 5s, kill: leader}]"),
                     node_set_of(1));
    assert_int_equal(select_after_failover("timeline: [{at: 5s, kill: leader}]"), node_set_of(0));
}

static void among_permanent_leaders_a_fault_does_not_change_the_choice(void **state)
{
    (void)state;
    struct fake fake = {.takeover_ms = 1, .lacks_terms = true, .has_several_leaders = true};
    play(&fake, "timeline: [{at: 1s, isolate: leader, for: 9s}, {at: 5s, kill: leader}]");
    assert_int_equal(fake.nodes_at_5s, node_set_of(0));
    forget(&fake);
}

static void a_replay_keeps_a_recorded_leader_that_still_claims_to_lead(void **state)
{
    (void)state;
    assert_int_equal(select_after_failover("timeline: [{at: 1s, isolate: n1, for: 3s}, "
                                           "{at: 5s, kill: n1, leader: n1}]"),
                     node_set_of(0));
    assert_int_equal(select_after_failover("timeline: [{at: 5s, kill: n2, leader: n2}]"),
                     node_set_of(1));
}

static void advance_to(struct fake *fake, uint64_t now_ms)
{
    fake->now_ms = now_ms;
    assert_int_equal(nemesis_advance(fake->nemesis, &(uint64_t){0}, &fake->error), 0);
}

static void a_stall_does_not_end_a_fault_before_a_planned_halt(void **state)
{
    struct fake fake = {0};
    (void)state;
    start(&fake, "timeline: [{at: 1s, isolate: n1, for: 2s}]");
    nemesis_hold_steps(fake.nemesis, now(&fake) + 2500 * NS_PER_MS);
    advance_to(&fake, 1000);
    advance_to(&fake, 4000);
    nemesis_hold_steps(fake.nemesis, 0);
    nemesis_halt(fake.nemesis, true);
    advance_to(&fake, 9000);
    nemesis_halt(fake.nemesis, false);
    advance_to(&fake, 9000);
    assert_string_equal(text_get(&fake.steps), "1000 isolate; 9000 heal; ");
    forget(&fake);
}

static void the_limit_ends_a_fault_without_a_failover(void **state)
{
    (void)state;
    expect_steps((struct fake){0}, "timeline: [" ISOLATE "}]",
                 "1000 isolate; 51000 heal; 68000 end");
    expect_steps((struct fake){.has_stale_leader = true},
                 "timeline: [" ISOLATE ", for: 1s, limit: 5s}]",
                 "1000 isolate; 6000 heal; 24000 end");
}

static void the_fault_outlasts_a_bound_unless_the_leader_resigns(void **state)
{
    struct fake fake = {.takeover_ms = 4000, .expectation = "at most one leader within 5s"};
    (void)state;
    expect_steps(fake, "timeline: [" ISOLATE "}]", "1000 isolate; 10000 heal; 27000 end");
    expect_steps(fake, "timeline: [" ISOLATE ", limit: 7s}]", "1000 isolate; 8000 heal; 25000 end");
    expect_steps(fake, "timeline: [{at: 1s, pause: leader, until: new leader}]",
                 "1000 pause; 6000 resume; 23000 end");
    fake.resignation_ms = 5000;
    expect_steps(fake, "timeline: [" ISOLATE "}]", "1000 isolate; 7000 heal; 24000 end");
    fake.expectation = "reads at most 5s behind";
    expect_steps(fake, "timeline: [" ISOLATE "}]", "1000 isolate; 10000 heal; 27000 end");
}

static void a_fault_that_cannot_cause_a_failover_does_not_wait(void **state)
{
    (void)state;
    expect_steps((struct fake){0}, "timeline: [{at: 1s, isolate: n3, until: new leader}]",
                 "1000 isolate; 3000 heal; 20000 end");
    expect_steps((struct fake){0}, "timeline: [{at: 1s, pause: all, until: new leader}]",
                 "1000 pause; 3000 resume; 20000 end");
}

/* Asserts that a real replay has one step with `until`, which contains `step`, or none if that is
 * NULL. The replay must not include the time of the halt. */
static void expect_replay(struct fake fake, const char *faults, const char *step)
{
    struct text waiting = {0};
    size_t count, found = 0;
    play(&fake, faults);
    struct experiment replay = fake.experiment;
    const struct nemesis_record *records = nemesis_records(fake.nemesis, &count);
    replay_timeline(records, count, NS_PER_S, false, &replay);
    roles_record(&(struct observations){.records = records, .record_count = count}, &replay);
    assert_int_equal(replay.duration_ns, 20 * NS_PER_S);
    for (size_t i = 0; i < replay.step_count; i++) {
        found += replay.steps[i].limit_ns > 0;
        if (replay.steps[i].limit_ns)
            step_format(&replay.steps[i], &waiting);
    }
    if (found != (step != NULL) || (step && !strstr(text_get(&waiting), step)))
        fail_msg("'%s' with seed %u waits in '%s'", faults, (unsigned)fake.seed,
                 text_get(&waiting));
    free(replay.steps);
    text_free(&waiting);
    forget(&fake);
}

static void a_real_replay_deposes_whichever_node_leads(void **state)
{
    (void)state;
    expect_replay((struct fake){.takeover_ms = 9000},
                  "timeline: [" ISOLATE ", for: 3s, limit: 40s}]",
                  "{at: 1s, isolate: \"leader\", until: new leader, limit: 40s, for: 3s,");
    expect_replay((struct fake){.takeover_ms = 9000},
                  "timeline: [" ISOLATE "}, {at: 2s, heal: all}]", "until: new leader, for: 1s,");
}

static void a_nemesis_without_an_interval_forces_one_failover(void **state)
{
    static const char *const cases[][2] = {
        {"nemesis: {faults: [partition, kill, delay]}", "leader: \"n1\", name:"},
        {"nemesis: {faults: [kill, pause], spare: majority}", "pause: \"n1\", until"},
        {"nemesis: {faults: [kill], spare: n3}", "kill: \"n1\", until"},
        {"nemesis: {faults: [partition]}\ntimeline: [" ISOLATE "}]", "{at: 1s, isolate"},
        {"nemesis: {faults: [partition], spare: n1}", NULL},
        {"nemesis: {faults: [partition], interval: 500ms}", NULL},
        {"nemesis: {faults: [delay, loss]}", NULL},
    };
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++)
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
            expect_replay((struct fake){.seed = seed, .takeover_ms = seed % 2 * 30000}, cases[i][0],
                          cases[i][1]);
    expect_replay((struct fake){.has_known_timeouts = true}, cases[0][0], NULL);
    expect_replay((struct fake){.lacks_roles = true}, cases[0][0], NULL);
}

static void a_wait_that_cannot_work_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"timeline: [{at: 1s, isolate: n1, until: new leader}]", "report their roles"},
        {"timeline: [{at: 1s, isolate: n1, until: 5s}]", "must be 'new leader'"},
        {"timeline: [{at: 1s, isolate: n1, until: [a]}]", "must be 'new leader'"},
        {"timeline: [{at: 1s, isolate: n1, limit: 5s}]", "needs 'until"},
        {"timeline: [{at: 1s, heal: all, until: new leader}]", "begins no fault"},
        {"timeline: [" ISOLATE ", limit: 2s}]", "no time to wait"},
        {"startup: 5s\ntimeline: [" ISOLATE "}]", "during the startup"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fake fake = {.lacks_roles = i == 0};
        if (parse(&fake, cases[i][0]) == 0 || !strstr(fake.error.message, cases[i][1]))
            fail_msg("'%s' gave '%s'", cases[i][0], fake.error.message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_whole_timeline_waits_for_the_new_leader),
        cmocka_unit_test(without_terms_the_leader_is_the_successor_of_a_deposed_one),
        cmocka_unit_test(among_permanent_leaders_a_fault_does_not_change_the_choice),
        cmocka_unit_test(a_replay_keeps_a_recorded_leader_that_still_claims_to_lead),
        cmocka_unit_test(a_stall_does_not_end_a_fault_before_a_planned_halt),
        cmocka_unit_test(the_limit_ends_a_fault_without_a_failover),
        cmocka_unit_test(the_fault_outlasts_a_bound_unless_the_leader_resigns),
        cmocka_unit_test(a_fault_that_cannot_cause_a_failover_does_not_wait),
        cmocka_unit_test(a_real_replay_deposes_whichever_node_leads),
        cmocka_unit_test(a_nemesis_without_an_interval_forces_one_failover),
        cmocka_unit_test(a_wait_that_cannot_work_is_refused),
    };
    return cmocka_run_group_tests_name("takeover", tests, NULL, NULL);
}
