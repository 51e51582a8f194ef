/* Tests which spared nodes have to serve throughout, and that a replay remembers them. */
#include "tests/lib/test.h"

#include <errno.h>
#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/write.h"

#define FILE_WITH(cluster, faults)                                                                 \
    "name: t\nduration: 30s\nprobes: {up: {shell: check}}\n"                                       \
    "cluster: {network: lab, nodes: [lb, a, b], ports: {client: 80}, " cluster "}\n" faults        \
    "\nexpect: [availability at least 99%]\n"
#define SPARE "nemesis: {spare: [lb]}"
#define PEERS "command: server, peers: '{address}'"

static node_set parse(const char *text, struct text *replay)
{
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse(text, strlen(text), "t.yaml", &experiment, &error) < 0)
        fail_msg("%s", error.message);
    if (replay)
        assert_int_equal(experiment_write(text, strlen(text), &experiment, NULL, 0, replay, &error),
                         0);
    node_set nodes = experiment.always_serving;
    experiment_free(&experiment);
    return nodes;
}

static void expect(const char *text, node_set nodes)
{
    struct text replay = {0};
    assert_int_equal(parse(text, &replay), nodes);
    assert_non_null(strstr(text_get(&replay), nodes ? "replay: {spare: [" : "replay: true"));
    assert_int_equal(parse(text_get(&replay), NULL), nodes);
    text_free(&replay);
}

static void a_spared_node_serves_throughout_unless_it_needs_a_quorum(void **state)
{
    (void)state;
    expect(FILE_WITH("command: server", SPARE), 1);
    expect(FILE_WITH("command: server", "nemesis: random"), 0);
    expect(FILE_WITH(PEERS, SPARE), 0);
    expect(FILE_WITH(PEERS ", overrides: {lb: {command: proxy}}", SPARE), 1);
    expect(FILE_WITH("command: server, system: etcd", SPARE), 0);
}

static void a_replay_must_name_known_nodes(void **state)
{
    (void)state;
    const char *text = FILE_WITH("command: server", "replay: {spare: [c]}");
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(experiment_parse(text, strlen(text), "t.yaml", &experiment, &error), -EINVAL);
    assert_non_null(strstr(error.message, "unknown node 'c'"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_spared_node_serves_throughout_unless_it_needs_a_quorum),
        cmocka_unit_test(a_replay_must_name_known_nodes),
    };
    return cmocka_run_group_tests_name("spare", tests, NULL, NULL);
}
