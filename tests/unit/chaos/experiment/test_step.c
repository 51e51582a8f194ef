/* Tests the node sets, shapes and process steps of the timeline, and how steps are written. */
#include "tests/unit/chaos/experiment/refusals.h"

#include <stdlib.h>

#include "proxy/base/text_file.h"
#include "tests/unit/chaos/experiment/round_trip.h"

#define REST_OF_FILE                                                                               \
    "name: t\nduration: 9s\nworkload: {kind: register, clients: 3}\nexpect: [linearizable]\n"

static const char started[] = "timeline: [{at: 1s, STEP}]\n"
                              "cluster: {nodes: 3, command: x, ports: {client: 1}}\n" REST_OF_FILE;
static const char adopted[] =
    "timeline: [{at: 1s, STEP}]\n"
    "cluster: {adopt: [a, b], system: etcd, ports: {client: 1}}\n" REST_OF_FILE;

static void assert_step_refused(const char *file, const char *step, const char *reason)
{
    struct text text = {0};
    struct experiment experiment;
    struct error error = {0};
    const char *at = strstr(file, "STEP");
    text_append(&text, "%.*s%s%s", (int)(at - file), file, step, at + strlen("STEP"));
    assert_int_equal(parse(text_get(&text), &experiment, &error), -EINVAL);
    if (!strstr(error.message, reason) || strncmp(error.place, "f.yaml:1:", 9) != 0)
        fail_msg("%s: %s: %s", step, error.place, error.message);
    text_free(&text);
}

static void impossible_steps_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"kill: rest", "no earlier step selects nodes"},
        {"kill: followers", "'followers' needs the key 'leader'"},
        {"kill: majorty", "did you mean 'majority'?"},
        {"kill: \"n1,+3\"", "the kill needs 4 nodes"},
        {"kill: []", "the list of nodes has 0 entries"},
        {"split: ring", "'ring' needs at least 4 nodes, and the cluster has 3"},
        {"split: bridge rest", "each place of a shape takes one node"},
        {"split: \"halves n1,n1\"", "twice"},
        {"split: majority / majority", "twice"},
        {"split: \"n1,n2 / majority\"", "the split needs 4 nodes"},
        {"cut: all<->rest", "twice"},
        {"loss: {link: \"n1->n2,*\", by: 1%}", "write it alone"},
        {"delay: n1 5ms", "for all links of n1, write n1 '*' 5ms"},
        {"delay: {link: n1->n2, by: 2h}", "'2h' is out of range"},
        {"stop: {within: 1s}", "needs the key 'node'"},
        {"stop: {node: n1, within: 2h}", "within"},
        {"restart: {node: n1, command: \"x {leader} {nam}\"}", "did you mean {name}?"},
        {"run: \"x {address}\"", "this command runs on the host"},
        {"run: \"x {address.leader}\"", "need the key 'leader'"},
        {"run: \"x | y\"", "sh"},
        {"power-off: {node: n1, delay: 1s}", "delay"},
        {"power-off: {node: n1, torn: maybe}", "true or false"},
        {"power-off: {node: n1, during: read}", "rename"},
        {"power-off: {node: n1, skip: 1}", "need an operation"},
        {"power-off: {node: n1, path: /var/log}", "relative to the node's directory"},
        {"power-off: {node: n1, during: write, class: log}", "only a sync has a class"},
        {"kill: {node: n1, class: log}", "need an operation"},
        {"disk: {node: n1, fault: full, during: write}", "can wait only for a sync"},
        {"kill: {node: n1, during: sync, class: log.1}", "# in place of each number"},
        {"kill: {node: n1, during: sync, process: x}", "remove 'process'"},
        {"disk: {node: n1, fault: corrupt, during: sync}", "does not take 'during'"},
        {"disk: n1", "as in disk: n1,n2 slow-fsync 2s"},
        {"disk: {node: n1, fault: slow}", "write one of slow-read"},
        {"disk: {node: n1, fault: power-off}", "write power-off: NODES"},
        {"disk: {node: n1, fault: slow-read}", "needs a delay"},
        {"disk: {node: n1, fault: full, delay: 1s}", "'full' does not take 'delay'"},
        {"disk: {node: n1, fault: truncate, bytes: 0}", "at least 1"},
        {"disk: {node: n1, fault: corrupt}, for: 1s", "remove 'for'"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_step_refused(started, cases[i][0], cases[i][1]);
    assert_step_refused(adopted, "power-off: a", "an adopted node can't have disk faults");
    assert_step_refused(adopted, "stop: a", "an adopted node can't be stopped");
    assert_step_refused(adopted, "restart: {node: a, command: x}", "can't be changed");
    assert_step_refused(adopted, "run: {node: a, command: x}", "on an adopted node");
}

static void read_corpus(const char *name, struct experiment *experiment)
{
    struct text path = {0}, text = {0};
    struct error error = {0};
    text_append(&path, "%s/tests/fuzz/corpus/experiment/%s", getenv("SEVER_SOURCE_DIR"), name);
    assert_int_equal(text_file_read(text_get(&path), EXPERIMENT_TEXT_MAX, &text, NULL), 0);
    if (parse(text_get(&text), experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    text_free(&path);
    text_free(&text);
}

static void every_step_is_written_and_read_back(void **state)
{
    (void)state;
    static const char *const names[] = {"every-step", "node-sets", "disks"};
    for (size_t i = 0; i < 3; i++) {
        struct experiment experiment;
        read_corpus(names[i], &experiment);
        assert_true(timeline_round_trips(&experiment));
        for (size_t k = 1; k < experiment.step_count; k++)
            assert_false(step_equal(&experiment.steps[k - 1], &experiment.steps[k]));
        experiment_free(&experiment);
    }
}

static void escaped_leader_placeholders_are_not_replaced(void **state)
{
    (void)state;
    char *named = step_name_leader("{address.leader}:1 {{leader}} ${leader} {leader}", "n2");
    assert_string_equal(named, "{address.n2}:1 {{leader}} ${leader} n2");
    free(named);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(impossible_steps_are_refused),
        cmocka_unit_test(every_step_is_written_and_read_back),
        cmocka_unit_test(escaped_leader_placeholders_are_not_replaced),
    };
    return cmocka_run_group_tests_name("step", tests, NULL, NULL);
}
