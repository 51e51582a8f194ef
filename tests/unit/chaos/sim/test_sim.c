/* Whole experiments under virtual time. */
#include "tests/unit/chaos/sim/sim_fixture.h"

#include <errno.h>

#include "chaos/check/check.h"
#include "tests/unit/chaos/check/lib_expectation.h"

static void assert_logged(const struct played *played, const char *part)
{
    if (!strstr(text_get(&played->event_log), part))
        fail_msg("no '%s' in\n%s", part, text_get(&played->event_log));
}

static void assert_proved(const struct played *played)
{
    for (size_t i = 0; i < played->result.record_count; i++) {
        const struct nemesis_record *record = &played->result.records[i];
        if (record->proof != NEMESIS_PROVED && record->proof != NEMESIS_NOT_NEEDED)
            fail_msg("%s: %s", record->description, record->evidence);
    }
}

/* Asserts that every expectation has this verdict. */
static void assert_verdict(const struct played *played, enum check_verdict expected)
{
    const struct experiment *experiment = &played->experiment;
    const struct sim_result *result = &played->result;
    struct check_role *roles = memory_allocate_zeroed(result->role_count + 1, sizeof(*roles));
    for (size_t i = 0; i < result->role_count; i++)
        roles[i] = (struct check_role){.at_ns = result->roles[i].at_ns,
                                       .node = result->roles[i].node,
                                       .leads = strcmp(result->roles[i].role, "leader") == 0,
                                       .term = strtoull(result->roles[i].term, NULL, 10)};
    struct check_timeline timeline = {
        .periods = result->periods.items,
        .count = result->periods.count,
        .nodes = (const char (*)[RULESET_NAME_MAX])experiment->cluster.nodes,
        .node_count = experiment->cluster.node_count,
        .roles = roles,
        .invariants = &result->invariants,
        .role_count = result->role_count};
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        struct check_result found = {0};
        if (experiment->expectations[i].kind == EXPECT_LINEARIZABLE) {
            struct check_linearizable order;
            check_linearizable(&result->history, NULL, &order);
            found.verdict = order.verdict;
            snprintf(found.summary, sizeof(found.summary), "%s", order.reason);
            check_linearizable_free(&order);
        } else {
            check_expectation(&experiment->expectations[i], &result->history, &timeline, &found);
        }
        if (found.verdict != expected)
            fail_msg("%s: %s: %s\n%s", experiment->expectations[i].text,
                     check_verdict_name(found.verdict), found.summary,
                     text_get(&played->event_log));
    }
    free(roles);
}

/* ---- examples -------------------------------------------------------------------------------- */

static void play_example(const char *path, char *const *arguments, size_t count,
                         enum check_verdict expected)
{
    struct played played;
    char *text = read_example(path);
    play_with(text, 1, arguments, count, &played);
    if (played.code < 0)
        fail_msg("%s: %s: %s\n%s", path, played.error.place, played.error.message,
                 text_get(&played.event_log));
    assert_proved(&played);
    assert_verdict(&played, expected);
    forget(&played);
    free(text);
}

static void examples_have_the_verdicts_of_real_runs(void **state)
{
    (void)state;
    static const char *const passing[] = {
        "examples/apkv/split.yaml",        "examples/apkv/counter.yaml",
        "examples/apkv/cart.yaml",         "examples/apkv/clocks.yaml",
        "examples/split-brain/three.yaml", "examples/split-brain/shutdown.yaml",
        "examples/raftkv/replace.yaml"};
    for (size_t i = 0; i < sizeof(passing) / sizeof(passing[0]); i++)
        play_example(passing[i], NULL, 0, CHECK_PASS);
}

static void a_wall_clock_that_is_set_back_loses_writes(void **state)
{
    (void)state;
    char option[] = "--clock", value[] = "wall";
    char *arguments[] = {option, value};
    play_example("examples/apkv/clocks.yaml", arguments, 2, CHECK_FAIL);
}

/* ---- seeds ----------------------------------------------------------------------------------- */

static void the_seed_determines_the_history(void **state)
{
    (void)state;
    static const char *const texts[] = {
        APKV REGISTER "timeline:\n"
                      "  - {at: 1s, isolate: n1}\n  - {at: 2s, heal: all}\n"
                      "  - {at: 3s, loss: {link: 'n1<->n2', by: 30%}}\n"
                      "  - {at: 4s, restart: n3}\n"
                      "expect: [linearizable]\n",
        RAFTKV REGISTER "timeline:\n"
                        "  - {at: 1s, isolate: leader}\n  - {at: 3s, heal: all}\n"
                        "  - {at: 4s, kill: leader}\n  - {at: 5s, restart: leader}\n"
                        "expect: [linearizable]\n"};
    for (size_t i = 0; i < 2; i++) {
        struct played first, again, other;
        play(texts[i], 7, &first);
        play(texts[i], 7, &again);
        play(texts[i], 8, &other);
        assert_compare(first.result.history.count, >, 900);
        assert_string_equal(text_get(&first.history), text_get(&again.history));
        assert_string_equal(text_get(&first.event_log), text_get(&again.event_log));
        assert_string_not_equal(text_get(&first.history), text_get(&other.history));
        forget(&first);
        forget(&again);
        forget(&other);
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void a_killed_node_keeps_its_disk(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER "timeline:\n"
                         "  - {at: 2s, kill: n1}\n  - {at: 2s, kill: n2}\n  - {at: 2s, kill: n3}\n"
                         "  - {at: 3s, restart: n1}\n  - {at: 3s, restart: n2}\n"
                         "  - {at: 3s, restart: n3}\n"
                         "expect: [linearizable]\n",
         1, &played);
    assert_proved(&played);
    assert_int_equal(count_answers(&played, "n1", 2, 3), 0);
    assert_compare(count_answers(&played, "n1", 5, 6), >, 50);
    assert_verdict(&played, CHECK_PASS);
    assert_logged(&played, "kill n1 (): the simulated node is down");
    assert_logged(&played, "restart n1 (): the node responds again");
    forget(&played);
}

static void a_paused_node_responds_after_it_resumes(void **state)
{
    (void)state;
    struct played played;
    play(APKV "workload: {kind: register, clients: 3, rate: 300, timeout: 5s}\n"
              "timeline:\n  - {at: 2s, pause: n2}\n  - {at: 4s, resume: n2}\n"
              "expect: [linearizable]\n",
         1, &played);
    assert_proved(&played);
    assert_int_equal(count_answers(&played, "n2", 2.1, 4), 0);
    assert_int_equal(count_answers(&played, "n2", 2, 2.1), 1); /* It is answered after the pause. */
    assert_compare(count_answers(&played, "n2", 4, 6), >, 150);
    assert_compare(played.result.history.missed_count, >, 150);
    forget(&played);
}

static void a_minority_of_raftkv_stops_and_a_new_leader_is_noted(void **state)
{
    (void)state;
    struct played played;
    play(RAFTKV REGISTER "timeline:\n  - {at: 1s, isolate: leader, name: cable}\n"
                         "  - {at: 4s, heal: cable}\n"
                         "expect:\n  - linearizable\n  - minority stops within 2s\n"
                         "  - new leader within 2s\n  - leader steps down within 2s\n"
                         "  - recovers within 2s\n",
         3, &played);
    assert_proved(&played);
    assert_verdict(&played, CHECK_PASS);
    assert_logged(&played, " (cable): dropped");
    forget(&played);
}

static void cuts_delays_and_clock_faults_take_effect(void **state)
{
    (void)state;
    struct played played;
    play(APKV REGISTER "timeline:\n  - {at: 1s, cut: 'n1->n2', name: c}\n  - {at: 2s, heal: c}\n"
                       "  - {at: 2s, delay: {link: 'n1->n3', by: 80ms}, name: lag}\n"
                       "  - {at: 3s, clear: lag}\n"
                       "  - {at: 3s, split: 'n1 / n2,n3'}\n  - {at: 4s, heal: all}\n"
                       "  - {at: 4s, clock: {node: n1, offset: +2s}}\n  - {at: 5s, clear: all}\n"
                       "expect: [linearizable]\n",
         1, &played);
    assert_proved(&played);
    assert_logged(&played, "cut n1->n2 (c)");
    assert_logged(&played, "on 1 of 1 links");
    assert_logged(&played, "delay n1->n3 80ms (lag): affected");
    assert_logged(&played, "split n1 / n2,n3 (split-5): dropped");
    assert_logged(&played, "clock n1 +2s drift 0ppm");
    forget(&played);
}

/* The link to n2 is cut, so only the fault on the link to n3 can show an effect. The name can be
 * used again only if the clear has removed both faults. */
static void a_link_fault_with_the_rest_selector_applies_to_each_link(void **state)
{
    (void)state;
    struct played played;
    play(APKV REGISTER "timeline:\n  - {at: 1s, cut: 'n1<->n2'}\n"
                       "  - {at: 2s, delay: {link: 'n1->rest', by: 80ms}, name: lag}\n"
                       "  - {at: 3s, clear: lag}\n"
                       "  - {at: 3s, delay: {link: 'rest->n1', by: 80ms}, name: lag}\n"
                       "expect: [linearizable]\n",
         1, &played);
    assert_proved(&played);
    assert_logged(&played, "delay n1->rest 80ms (lag)");
    forget(&played);
}

/* Packets that an earlier fault in the same slot affected must not count. */
static void a_fault_on_a_link_without_traffic_is_unproved(void **state)
{
    (void)state;
    struct played played;
    play(APKV REGISTER "timeline:\n  - {at: 1s, delay: {link: 'n1->n2', by: 80ms}, name: lag}\n"
                       "  - {at: 2s, clear: lag}\n  - {at: 2s, cut: 'n1<->n2', name: c}\n"
                       "  - {at: 3s, loss: {link: 'n1->n2', by: 50%}, name: rain}\n"
                       "  - {at: 4s, clear: rain}\n  - {at: 4s, heal: c}\n"
                       "expect: [linearizable]\n",
         1, &played);
    assert_int_equal(played.result.records[0].proof, NEMESIS_PROVED);
    assert_int_equal(played.result.records[3].proof, NEMESIS_UNPROVED);
    forget(&played);
}

static void a_restart_that_a_pause_interrupts_is_proved(void **state)
{
    (void)state;
    struct played played;
    play(APKV REGISTER "timeline:\n  - {at: 1s, kill: n1}\n  - {at: 3s, restart: n1}\n"
                       "  - {at: 3s, pause: n1}\nexpect: [linearizable]\n",
         1, &played);
    assert_int_equal(played.result.records[1].proof, NEMESIS_PROVED);
    forget(&played);
}

static void a_clock_that_never_moved_is_unproved(void **state)
{
    (void)state;
    struct played played;
    play(APKV REGISTER "timeline:\n  - {at: 1s, clock: {node: n1, slew: 1%}}\n"
                       "  - {at: 1s, clock: {node: n2, step: +1s, after: 2s}}\n"
                       "  - {at: 2s, clock: {node: n2, step: +2s, after: 2s}}\n"
                       "  - {at: 2s, clock: {node: n3, step: +1s, after: 500ms}}\n"
                       "  - {at: 3s, clear: all}\n"
                       "  - {at: 3s, clock: {node: n1, step: +1s, after: 1h}}\n"
                       "expect: [linearizable]\n",
         1, &played);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(played.result.records[i].proof, NEMESIS_UNPROVED);
    assert_int_equal(played.result.records[3].proof, NEMESIS_PROVED);
    assert_int_equal(played.result.records[5].proof, NEMESIS_UNPROVED);
    forget(&played);
}

/* With equal times, a checker would treat the operations as overlapping. */
static void operations_of_one_client_never_overlap(void **state)
{
    (void)state;
    struct played played;
    uint64_t answered_ns[EXPERIMENT_CLIENTS_MAX] = {0}; /* The watchdogs follow the clients. */
    play(RAFTKV REGISTER "timeline: [{at: 2s, pause: leader}, {at: 4s, resume: leader}]\n"
                         "expect: [linearizable]\n",
         1, &played);
    const struct history *history = &played.result.history;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        assert_compare(operation->invoke_ns, >, answered_ns[operation->client]);
        answered_ns[operation->client] = operation->settled_ns;
    }
    forget(&played);
}

static void an_exit_without_a_majority_is_excused(void **state)
{
    (void)state;
    struct played played;
    char option[] = "--on-minority", value[] = "exit";
    char *arguments[] = {option, value};
    play_with(RAFTKV REGISTER "timeline:\n  - {at: 1s, isolate: leader}\n  - {at: 4s, heal: all}\n"
                              "  - {at: 4s, restart: leader}\nexpect:\n  - linearizable\n"
                              "  - recovers within 1s\n",
              1, arguments, 2, &played);
    if (played.code < 0)
        fail_msg("%s", played.error.message);
    assert_proved(&played);
    assert_int_equal(played.result.exit_count, 1);
    assert_true(played.result.exits[0].excused);
    assert_compare(played.result.exits[0].at_ns - played.result.start_ns, <, 4 * NS_PER_S);
    assert_string_equal(played.result.exits[0].what, "ended by itself, exit status 3");
    assert_verdict(&played, CHECK_PASS);
    forget(&played);
}

static void nodes_are_started_as_the_experiment_says(void **state)
{
    (void)state;
    static const char *const orders[] = {"  start: one by one\n", "  first: n3\n"};
    for (size_t i = 0; i < 2; i++) {
        struct played played;
        struct text text = {0};
        text_append(&text, "%s%s%s", APKV, orders[i], REGISTER "expect: [linearizable]\n");
        play(text_get(&text), 1, &played);
        /* the first node to respond */
        assert_int_equal(played.result.roles[0].node, i == 0 ? 0 : 2);
        forget(&played);
        text_free(&text);
    }
}

static void an_error_names_the_invalid_step(void **state)
{
    (void)state;
    struct played played;
    play_with(APKV REGISTER "timeline:\n  - {at: 1s, resume: n2}\nexpect: [linearizable]\n", 1,
              NULL, 0, &played);
    assert_int_equal(played.code, -EINVAL);
    assert_non_null(strstr(played.error.place, ", resume: n2"));
    assert_string_equal(played.error.message, "n2 is running, so it can't be resumed");
    assert_compare(played.result.history.count, >, 100);
    forget(&played);
}

static void transaction_and_set_workloads_can_be_simulated(void **state)
{
    (void)state;
    static const char *const texts[] = {
        RAFTKV "workload: {kind: list-append, clients: 6, keys: 3, rate: 200}\n"
               "timeline: [{at: 2s, kill: leader}, {at: 3s, restart: leader}]\nexpect: "
               "[transactions fit serializable]\n",
        RAFTKV "workload: {kind: set, clients: 6, rate: 100, mix: {add: 60, read: 40}}\n"
               "timeline: [{at: 2s, kill: leader}, {at: 3s, restart: leader}]\nexpect: [no "
               "acknowledged write lost]\n",
        APKV "workload: {kind: bank, clients: 6, keys: 4, rate: 200}\n"
             "timeline: [{at: 2s, isolate: n1}, {at: 3s, heal: all}]\nexpect: [balances add up]\n",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct played played;
        size_t answered = 0;
        play(texts[i], 1, &played);
        const struct history *history = &played.result.history;
        for (size_t k = 0; k < history->count; k++)
            answered += history->operations[k].outcome == HISTORY_OK;
        assert_compare(2 * answered, >, history->count);
        if (i == 1)
            assert_verdict(&played, CHECK_PASS);
        forget(&played);
    }
}

static void a_run_can_be_stopped(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    struct sim_result result;
    atomic_bool stop = true;
    static const char text[] = APKV REGISTER "expect: [linearizable]\n";
    assert_int_equal(experiment_parse(text, strlen(text), "t.yaml", &experiment, &error), 0);
    struct sim_setup setup = {.experiment = &experiment, .stop = &stop};
    assert_int_equal(sim_run(&setup, &result, &error), -ECANCELED);
    sim_result_free(&result);
    experiment_free(&experiment);
}

/* ---- unsupported experiments ---- */

static void unsupported_experiments_are_refused_with_advice(void **state)
{
    (void)state;
    static const struct {
        const char *text, *place, *message;
    } cases[] = {
        {"name: t\nseed: 1\nduration: 6s\ncluster:\n  system: etcd\n  nodes: 3\n  command: [etcd]\n"
         "  ports: {client: 2379}\n" REGISTER "expect: [linearizable]\n",
         "cluster.system", "sever sim can simulate only raftkv and apkv: use sever run for etcd"},
        {"name: t\nseed: 1\nduration: 6s\ncluster:\n  system: raftkv\n  nodes: 3\n  command: [sh, "
         "-c, raftkv]\n"
         "  ports: {client: 2379}\n" REGISTER "expect: [linearizable]\n",
         "cluster.command", "sever sim simulates its built-in raftkv"},
        {APKV REGISTER "timeline:\n  - {at: 1s, fault: {type: slicer, link: 'n1->n2', "
                       "average: 10B}}\nexpect: [linearizable]\n",
         "line ", "'slicer' can't be simulated"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct played played;
        play_with(cases[i].text, 1, NULL, 0, &played);
        assert_int_equal(played.code, -EOPNOTSUPP);
        assert_non_null(strstr(played.error.place, cases[i].place));
        assert_non_null(strstr(played.error.message, cases[i].message));
        forget(&played);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(examples_have_the_verdicts_of_real_runs),
        cmocka_unit_test(a_wall_clock_that_is_set_back_loses_writes),
        cmocka_unit_test(the_seed_determines_the_history),
        cmocka_unit_test(a_killed_node_keeps_its_disk),
        cmocka_unit_test(a_paused_node_responds_after_it_resumes),
        cmocka_unit_test(a_minority_of_raftkv_stops_and_a_new_leader_is_noted),
        cmocka_unit_test(cuts_delays_and_clock_faults_take_effect),
        cmocka_unit_test(a_link_fault_with_the_rest_selector_applies_to_each_link),
        cmocka_unit_test(a_fault_on_a_link_without_traffic_is_unproved),
        cmocka_unit_test(a_clock_that_never_moved_is_unproved),
        cmocka_unit_test(a_restart_that_a_pause_interrupts_is_proved),
        cmocka_unit_test(operations_of_one_client_never_overlap),
        cmocka_unit_test(an_exit_without_a_majority_is_excused),
        cmocka_unit_test(nodes_are_started_as_the_experiment_says),
        cmocka_unit_test(a_run_can_be_stopped),
        cmocka_unit_test(an_error_names_the_invalid_step),
        cmocka_unit_test(transaction_and_set_workloads_can_be_simulated),
        cmocka_unit_test(unsupported_experiments_are_refused_with_advice),
    };
    return cmocka_run_group_tests_name("sim", tests, NULL, NULL);
}
