/* Tests how the steps of a timeline are parsed. */
#include "tests/unit/chaos/experiment/good_file.h"
#include "tests/unit/chaos/experiment/refusals.h"

#include <stdbool.h>
#include <stdlib.h>

#include "proxy/base/monotonic.h"

static void reads_steps(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(good, &experiment, &error), 0);
    assert_int_equal(experiment.step_count, 5);
    const struct experiment_step *step = &experiment.steps[0];
    assert_int_equal(step->action, EXPERIMENT_SPLIT);
    assert_int_equal(step->at_ns, 5 * NS_PER_S);
    assert_int_equal(step->line, 17);
    assert_string_equal(step->name, "brain");
    assert_string_equal(step->text, "split: leader,+1 / rest");
    assert_int_equal(step->group_count, 2);
    assert_int_equal(step->groups[0].count, 2);
    assert_int_equal(step->groups[0].members[0].kind, EXPERIMENT_NODE_LEADER);
    assert_int_equal(step->groups[0].members[1].kind, EXPERIMENT_NODE_MORE);
    assert_int_equal(step->groups[0].members[1].count, 1);
    assert_int_equal(step->groups[1].members[0].kind, EXPERIMENT_NODE_REST);
    step = &experiment.steps[1];
    assert_int_equal(step->action, EXPERIMENT_FAULT);
    assert_string_equal(step->name, "delay-2");
    assert_string_equal(step->fault.name, "delay-2");
    assert_string_equal(step->text, "delay: {link: n1<->n2, by: 80ms±20ms, distribution: normal}");
    assert_int_equal(step->fault.type, RULESET_LATENCY);
    assert_int_equal(step->fault.latency.delay_ns, 80 * NS_PER_MS);
    assert_int_equal(step->fault.latency.jitter_ns, 20 * NS_PER_MS);
    assert_int_equal(step->fault.latency.distribution, RULESET_NORMAL);
    assert_true(step->both_ways);
    assert_string_equal(step->groups[0].members[0].name, "n1");
    assert_string_equal(step->groups[1].members[0].name, "n2");
    step = &experiment.steps[2];
    assert_int_equal(step->action, EXPERIMENT_CLOCK);
    assert_string_equal(step->groups[0].members[0].name, "n3");
    assert_compare(step->clock.offset_ns, ==, -2 * (int64_t)NS_PER_MS);
    assert_compare(step->clock.drift_ppb, ==, 50000);
    assert_int_equal(experiment.steps[3].action, EXPERIMENT_CLEAR);
    assert_string_equal(experiment.steps[3].name, "delay-2");
    assert_int_equal(experiment.steps[4].action, EXPERIMENT_HEAL);
    assert_string_equal(experiment.steps[4].name, "");
    experiment_free(&experiment);
}

static void reads_a_fault_by_its_parameters(void **state)
{
    (void)state;
    struct text text = {0};
    struct experiment experiment;
    struct error error = {0};
    static const char steps[] =
        "timeline:\n"
        "  - {at: 0s, fault: {type: corrupt, link: n1->n2, probability: 1%, correlation: 25%}}\n"
        "  - {at: 0s, fault: {type: loss, link: n1<->n2, model: every, every: 10}, name: tenth}\n"
        "  - {at: 0s, fault: {type: slicer, link: n1->n2, average: 1KiB, toxicity: 20%, first: 3,"
        " after: 5s, match: udp}}\n"
        "  - {at: 0s, fault: {type: flap, link: n1<->n2, up: 2s, down: 500ms, jitter: 100ms}}\n"
        "  - {at: 0s, fault: {type: rate, link: n1->n2, rate: 10mbit, queue_packets: 100}}\n"
        "  - {at: 0s, fault: {type: truncate, link: n1->n2, probability: 1%, bytes: 9,"
        " repair: true}}\n"
        "  - {at: 1s, clear: fault-1}\n";
    const char *begin = strstr(good, "timeline:"), *end = strstr(good, "expect:");
    text_append_bytes(&text, good, (size_t)(begin - good));
    text_append(&text, "%s%s", steps, end);
    assert_int_equal(parse(text_get(&text), &experiment, &error), 0);
    const struct ruleset_fault *fault = &experiment.steps[0].fault;
    assert_int_equal(experiment.steps[0].action, EXPERIMENT_FAULT);
    assert_int_equal(fault->type, RULESET_CORRUPT);
    assert_int_equal(fault->corrupt.probability_ppb, 10000000);
    assert_int_equal(fault->corrupt.correlation_ppb, 250000000);
    fault = &experiment.steps[1].fault;
    assert_string_equal(fault->name, "tenth");
    assert_true(experiment.steps[1].both_ways);
    assert_int_equal(fault->loss.model, RULESET_LOSS_EVERY);
    assert_int_equal(fault->loss.every, 10);
    fault = &experiment.steps[2].fault;
    assert_int_equal(fault->slicer.average_bytes, 1024);
    assert_int_equal(fault->spared_ppb, 800000000);
    assert_int_equal(fault->first_connections, 3);
    assert_int_equal(fault->after_ns, 5 * NS_PER_S);
    assert_string_equal(fault->match, "udp");
    fault = &experiment.steps[3].fault;
    assert_int_equal(fault->type, RULESET_FLAP);
    assert_compare(fault->flap.up_ns, ==, 2 * NS_PER_S);
    assert_compare(fault->flap.down_ns, ==, NS_PER_S / 2);
    assert_compare(fault->flap.jitter_ns, ==, NS_PER_S / 10);
    assert_int_equal(experiment.steps[4].fault.rate.queue_packets, 100);
    assert_true(experiment.steps[5].fault.truncate.repair);
    experiment_free(&experiment);
    text_free(&text);
}

static void reads_every_action(void **state)
{
    (void)state;
    struct text text = {0};
    struct experiment experiment;
    struct error error = {0};
    static const char steps[] = "timeline:\n"
                                "  - {at: 0s, isolate: follower}\n"
                                "  - {at: 0s, cut: leader->n2}\n"
                                "  - {at: 0s, loss: {link: n1->n2, by: 5%}, name: rain}\n"
                                "  - {at: 0s, rate: {link: n2<->leader, to: 10mbit}}\n"
                                "  - {at: 0s, kill: leader}\n"
                                "  - {at: 0s, pause: n1}\n"
                                "  - {at: 0s, resume: n1}\n"
                                "  - {at: 0s, restart: n1}\n"
                                "  - {at: 0s, heal: isolate-1}\n"
                                "  - {at: 0s, isolate: n1, name: isolate-1}\n"
                                "  - {at: 20s, clear: all}\n";
    const char *begin = strstr(good, "timeline:"), *end = strstr(good, "expect:");
    text_append_bytes(&text, good, (size_t)(begin - good));
    text_append(&text, "%s%s", steps, end);
    assert_int_equal(parse(text_get(&text), &experiment, &error), 0);
    static const enum experiment_action actions[] = {
        EXPERIMENT_ISOLATE, EXPERIMENT_CUT,     EXPERIMENT_FAULT,  EXPERIMENT_FAULT,
        EXPERIMENT_KILL,    EXPERIMENT_PAUSE,   EXPERIMENT_RESUME, EXPERIMENT_RESTART,
        EXPERIMENT_HEAL,    EXPERIMENT_ISOLATE, EXPERIMENT_CLEAR};
    assert_int_equal(experiment.step_count, 11);
    for (size_t i = 0; i < 11; i++)
        assert_int_equal(experiment.steps[i].action, actions[i]);
    assert_int_equal(experiment.steps[0].groups[0].members[0].kind, EXPERIMENT_NODE_FOLLOWER);
    assert_int_equal(experiment.steps[1].groups[0].members[0].kind, EXPERIMENT_NODE_LEADER);
    assert_string_equal(experiment.steps[1].groups[1].members[0].name, "n2");
    assert_false(experiment.steps[1].both_ways);
    assert_string_equal(experiment.steps[2].name, "rain");
    assert_int_equal(experiment.steps[2].fault.loss.probability_ppb, 50000000);
    assert_int_equal(experiment.steps[3].fault.rate.bytes_per_s, 1250000);
    experiment_free(&experiment);
    text_free(&text);
}

static void cuts_and_splits_can_be_one_way_or_two_way(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool both_ways;
    } cases[] = {{"split: leader->rest", false},     {"split: \"leader , n1 <-> rest\"", true},
                 {"split: \"leader / rest\"", true}, {"cut: leader->rest", false},
                 {"cut: \"+1 <-> rest\"", true},     {"cut: follower->follower", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text text = {0};
        struct experiment experiment;
        struct error error = {0};
        const char *at = strstr(good, "heal: all");
        text_append(&text, "%.*s%s%s", (int)(at - good), good, cases[i].text,
                    at + strlen("heal: all"));
        if (parse(text_get(&text), &experiment, &error))
            fail_msg("%s: %s", cases[i].text, error.message);
        assert_int_equal(experiment.steps[4].group_count, 2);
        assert_int_equal(experiment.steps[4].both_ways, cases[i].both_ways);
        experiment_free(&experiment);
        text_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_steps),
        cmocka_unit_test(reads_a_fault_by_its_parameters),
        cmocka_unit_test(reads_every_action),
        cmocka_unit_test(cuts_and_splits_can_be_one_way_or_two_way),
    };
    return cmocka_run_group_tests_name("timeline", tests, NULL, NULL);
}
