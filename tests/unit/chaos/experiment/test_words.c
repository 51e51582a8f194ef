/* A step accepts the words of the severctl command with the same name. */
#include "tests/unit/chaos/experiment/refusals.h"
#include "tests/unit/chaos/experiment/round_trip.h"

#include "chaos/experiment/advice.h"
#include "chaos/experiment/step/words.h"
#include "proxy/fault/type.h"

static const char good[] = "name: test\n"
                           "duration: 90s\n"
                           "cluster: {nodes: 5, command: db, ports: {client: 1}, leader: a:b}\n"
                           "workload: {kind: register, clients: 2}\n"
                           "expect: [linearizable]\n"
                           "timeline:\n"
                           "  - STEP\n";

static void parse_step(const char *format, const char *keys, struct experiment *experiment)
{
    struct text text = {0};
    struct error error = {0};
    text_append(&text, "%.*s%s%s%s\n", (int)(strstr(good, "STEP") - good), good, format, keys,
                *format ? "}" : "");
    if (parse(text_get(&text), experiment, &error))
        fail_msg("%s: %s", keys, error.message);
    assert_true(timeline_round_trips(experiment));
    text_free(&text);
}

static void words_mean_the_same_as_the_long_form(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"delay: n1 n2 80ms", "delay: {link: n1<->n2, by: 80ms}"},
        {"delay: leader follower 80 ms --jitter 5ms",
         "delay: {link: leader<->follower, by: 80ms±5ms}"},
        {"delay: \"'leader,+1->rest' 80ms ± 5ms --distribution normal\"",
         "delay: {link: \"leader,+1->rest\", by: 80ms±5ms, distribution: normal}"},
        {"delay: n1,n2 rest 80ms --round-trip", "delay: {link: \"n1,n2<->rest\", by: 40ms}"},
        {"delay: n1->n2 80ms --round-trip --for 3 s --name slow",
         "delay: {link: n1->n2, by: 80ms}, for: 3s, name: slow"},
        {"loss: n1 * 5% --match 'udp port 53'", "loss: {link: n1<->*, by: 5%, match: udp port 53}"},
        {"loss: n1 n2 every 10, name: x",
         "fault: {type: loss, link: n1<->n2, model: every, every: 10}, name: x"},
        {"rate: n1->n2 10mbit", "rate: {link: n1->n2, to: 10mbit}"},
        {"flap: n1 n2 2s 500ms --toxicity 50%, name: x",
         "fault: {type: flap, link: n1<->n2, up: 2s, down: 500ms, toxicity: 50%}, name: x"},
        {"limit: n1 n2 1KiB, name: x",
         "fault: {type: limit_data, link: n1<->n2, bytes: 1KiB}, name: x"},
        {"limit: leader rest 1KiB, until: new leader, name: x",
         "fault: {type: limit_data, link: leader<->rest, bytes: 1KiB}, until: new leader, name: x"},
        {"fault: noop n1 n2", "fault: {type: noop, link: n1<->n2}"},
        {"cut: leader rest --name x", "cut: leader<->rest, name: x"},
        {"cut: n1,n2 n3", "cut: \"n1,n2<->n3\""},
        {"split: n1 n2 / n3", "split: \"n1,n2 / n3\""},
        {"split: leader +1 / rest --for 2s", "split: \"leader,+1 / rest\", for: 2s"},
        {"clock: n2 -30s drift 50 ppm", "clock: {node: n2, offset: -30s, drift: 50ppm}"},
        {"clock: \"* reset\"", "clock: {node: all, offset: 0}"},
        {"disk: n1,n2 slow-fsync 2 s --path *.wal",
         "disk: {node: [n1, n2], fault: slow-fsync, delay: 2s, path: \"*.wal\"}"},
        {"disk: follower truncate 100", "disk: {node: follower, fault: truncate, bytes: 100}"},
        {"power-off: n1 n2 --torn --seed 7", "power-off: {node: [n1, n2], torn: true, seed: 7}"},
        {"kill: leader follower --for 3s", "kill: [leader, follower], for: 3s"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment words, map;
        parse_step("{at: 1s, ", cases[i][0], &words);
        parse_step("{at: 1s, ", cases[i][1], &map);
        if (!step_equal(&words.steps[0], &map.steps[0]))
            fail_msg("%s differs from %s", cases[i][0], cases[i][1]);
        experiment_free(&words);
        experiment_free(&map);
    }
}

static void the_example_of_every_fault_command_is_a_step(void **state)
{
    (void)state;
    for (enum ruleset_fault_type type = 0; type < RULESET_FAULT_TYPES; type++) {
        const char *key = words_fault_key(type);
        struct experiment experiment;
        struct text keys = {0};
        if (!key)
            continue;
        text_append(&keys, "%s: \"%s\"", key,
                    fault_type_of(type)->verb.example + strlen("severctl  ") + strlen(key));
        parse_step("{at: 1s, ", text_get(&keys), &experiment);
        assert_int_equal(experiment.steps[0].fault.type, type);
        experiment_free(&experiment);
        text_free(&keys);
    }
}

static void the_steps_that_errors_suggest_are_valid(void **state)
{
    (void)state;
    for (const struct advice *row = advice_rows; row->what; row++) {
        struct experiment experiment;
        if (row->example[0] != '{')
            continue;
        parse_step("", row->example, &experiment);
        assert_true(!row->words || !row->key || strstr(row->example, row->key));
        experiment_free(&experiment);
    }
}

static void mistakes_in_the_words_are_explained(void **state)
{
    (void)state;
    static const struct refusal refusals[] = {
        {"STEP", "{at: 1s, flap: n1 n2}",
         "7:20: usage: flap: LINK UP DOWN (example: flap: n1 n2 2s 500ms jitter=100ms)"},
        {"STEP", "{at: 1s, delay: n1 n2 80ms --route db}",
         "7:21: the step 'delay' does not take the option --route"},
        {"STEP", "{at: 1s, cut: n1 n2 --torn}",
         "7:19: the step 'cut' does not take the option --torn"},
        {"STEP", "{at: 1s, kill: n1 --for 1s, for: 2s}",
         "7:20: the step has both --for and the key 'for': remove one of them"},
        {"STEP", "{at: 1s, kill: n1 n1}", "7:20: 'n1' is in the kill twice: write it once"},
        {"STEP", "{at: 1s, kill: n1 -- ls}", "7:20: 'kill' takes no command: remove '--'"},
        {"STEP", "{at: 1s, disk: n1}",
         "7:20: write the nodes, the fault and its amount if it has one, as in disk: n1,n2 "
         "slow-fsync 2s"},
        {"STEP", "{at: 1s, partition: n1 / n2}",
         "7:14: unknown key 'partition' in a step: use 'split', as in {at: 2s, split: n1 n2 / n3}"},
        {"STEP", "{at: 1s, zzzzzz: n1}",
         "7:14: unknown key 'zzzzzz' in a step: STEPS.md lists the keys, and an example is {at: "
         "2s, isolate: leader, for: 3s}"},
    };
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++)
        assert_refused(good, &refusals[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_mean_the_same_as_the_long_form),
        cmocka_unit_test(the_example_of_every_fault_command_is_a_step),
        cmocka_unit_test(the_steps_that_errors_suggest_are_valid),
        cmocka_unit_test(mistakes_in_the_words_are_explained),
    };
    return cmocka_run_group_tests_name("words", tests, NULL, NULL);
}
