/* Tests how the cluster, workload and expectations of valid files are parsed. */
#include "tests/unit/chaos/experiment/good_file.h"
#include "tests/unit/chaos/experiment/refusals.h"

#include <stdbool.h>
#include <stdlib.h>

#include "proxy/base/monotonic.h"

static struct experiment_retry read_retry(const char *sentence)
{
    struct experiment experiment;
    struct error error = {0};
    struct text text = {0};
    const char *end = strstr(good, "  clients: 6\n");
    text_append(&text, "%.*s  retry: %s\n%s", (int)(end - good), good, sentence, end);
    assert_int_equal(parse(text_get(&text), &experiment, &error), 0);
    struct experiment_retry retry = experiment.workload.retry;
    experiment_free(&experiment);
    text_free(&text);
    return retry;
}

static void retry_policies_are_parsed(void **state)
{
    (void)state;
    struct experiment_retry retry = read_retry("never");
    assert_int_equal(retry.first_ns, 0);
    retry = read_retry("every 1s");
    assert_int_equal(retry.first_ns, NS_PER_S);
    assert_int_equal(retry.longest_ns, 0);
    retry = read_retry("backoff 100ms to 20s");
    assert_int_equal(retry.first_ns, 100 * NS_PER_MS);
    assert_int_equal(retry.longest_ns, 20 * NS_PER_S);
    assert_false(retry.jitter);
    retry = read_retry("backoff 1s to 16s with jitter");
    assert_int_equal(retry.longest_ns, 16 * NS_PER_S);
    assert_true(retry.jitter);
}

static void every_field_of_a_valid_file_is_parsed(void **state)
{
    (void)state;
    struct experiment experiment;
    struct error error = {0};
    assert_int_equal(parse(good, &experiment, &error), 0);
    assert_string_equal(experiment.name, "test");
    assert_int_equal(experiment.seed, 7);
    assert_int_equal(experiment.duration_ns, 20 * NS_PER_S);
    const struct experiment_cluster *cluster = &experiment.cluster;
    assert_int_equal(cluster->node_count, 3);
    assert_string_equal(cluster->nodes[2], "n3");
    assert_int_equal(cluster->launches[0].command.count, 7);
    assert_string_equal(cluster->launches[2].command.items[4], "{port.client}");
    assert_int_equal(cluster->port_count, 2);
    assert_int_equal(cluster->ports[1].port, 16379);
    assert_string_equal(cluster->peer_template, "{name}={address}:{port.peer}");
    assert_int_equal(cluster->environment_count, 1);
    assert_string_equal(cluster->environment[0].key, "HOME");
    assert_string_equal(cluster->leader_line, "role:leader");
    assert_int_equal(cluster->ready_within_ns, 3 * NS_PER_S);
    const struct experiment_workload *workload = &experiment.workload;
    assert_string_equal(workload->port, "client");
    assert_int_equal(workload->clients, 6);
    assert_int_equal(workload->keys, 1);
    assert_int_equal(workload->rate_per_s, 100);
    assert_int_equal(workload->timeout_ns, NS_PER_S);
    assert_int_equal(workload->retry.first_ns, 0);
    assert_int_equal(workload->weights[2], 3);
    assert_int_equal(experiment.expectation_count, 3);
    const struct experiment_expectation *expectations = experiment.expectations;
    assert_int_equal(expectations[0].kind, EXPECT_LINEARIZABLE);
    assert_int_equal(expectations[1].kind, EXPECT_MINORITY_STOPS);
    assert_int_equal(expectations[1].within_ns, 2 * NS_PER_S);
    assert_int_equal(expectations[2].kind, EXPECT_AVAILABILITY);
    assert_int_equal(expectations[2].side, EXPERIMENT_SIDE_MAJORITY);
    assert_int_equal(expectations[2].phase, EXPERIMENT_PHASE_DURING);
    assert_int_equal(expectations[2].share_ppb, 800000000);
    assert_false(expectations[2].at_most);
    assert_int_equal(expectations[2].line, 25);
    experiment_free(&experiment);
}

/* The text of `good` with this line in its cluster. */
static char *with_line(const char *line)
{
    static const char before[] = "  nodes: 3\n";
    struct text text = {0};
    size_t place = (size_t)(strstr(good, before) - good);
    text_append(&text, "%.*s  %s\n%s", (int)place, good, line, good + place);
    return text.data;
}

static void minority_exit_statuses_are_parsed(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        size_t count;
    } lines[] = {{"minority_exit: 3", 1}, {"minority_exit: [3, 0, 255, 3]", 3}, {"", 0}};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct experiment experiment;
        struct error error = {0};
        char *text = with_line(lines[i].line);
        assert_int_equal(parse(text, &experiment, &error), 0);
        size_t count = 0;
        for (size_t status = 0; status < EXPERIMENT_STATUSES; status++)
            count += experiment.cluster.minority_exits[status];
        assert_int_equal(count, lines[i].count);
        assert_int_equal(experiment.cluster.minority_exits[3], lines[i].count > 0);
        experiment_free(&experiment);
        free(text);
    }
}

static void availability_qualifiers_are_parsed(void **state)
{
    (void)state;
    static const struct {
        const char *words;
        enum experiment_part part;
        enum experiment_side side;
    } cases[] = {
        {"", EXPERIMENT_PART_ALL, EXPERIMENT_SIDE_ALL},
        {"of reads", EXPERIMENT_PART_READS, EXPERIMENT_SIDE_ALL},
        {"of writes of n3", EXPERIMENT_PART_WRITES, EXPERIMENT_SIDE_NODE},
        {"of reads of minority", EXPERIMENT_PART_READS, EXPERIMENT_SIDE_MINORITY},
    };
    const char *sentence = strstr(good, "of majority during");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct text text = {0};
        struct experiment experiment;
        struct error error = {0};
        text_append_bytes(&text, good, (size_t)(sentence - good));
        text_append(&text, "%s%s", cases[i].words, sentence + strlen("of majority"));
        assert_int_equal(parse(text_get(&text), &experiment, &error), 0);
        assert_int_equal(experiment.expectations[2].part, cases[i].part);
        assert_int_equal(experiment.expectations[2].side, cases[i].side);
        experiment_free(&experiment);
        text_free(&text);
    }
}

static void expands_templates(void **state)
{
    (void)state;
    char name[] = "name", n1[] = "n1", port[] = "port.peer", number[] = "16379";
    const struct experiment_pair variables[] = {{name, n1}, {port, number}};
    static const struct {
        const char *template, *expanded;
    } cases[] = {
        {"", ""},
        {"plain", "plain"},
        {"{name}={name}:{port.peer}", "n1=n1:16379"},
        {"{{name}}", "{name}"},
        {"{{{name}}}", "{n1}"},
        {"a}}b", "a}b"},
        {"{\"host\": \"{name}\", \"tls\": {\"port\": {port.peer}}}",
         "{\"host\": \"n1\", \"tls\": {\"port\": 16379}}"},
        {"{{\"a\": {{\"b\": 1}}}}", "{\"a\": {\"b\": 1}}"},
        {"for name in a; do echo ${name} ${HOME} ${{x}}; done",
         "for name in a; do echo ${name} ${HOME} ${x}; done"},
        {"NR>1{print} {print $1}; a{2,3}", "NR>1{print} {print $1}; a{2,3}"},
        {"find -exec touch {name}/{} +", "find -exec touch n1/{} +"},
        {"{ name}", "{ name}"},
        {"server {\n  listen {port.peer};\n}\n", "server {\n  listen 16379;\n}\n"},
        {"{", "{"},
        {"}", "}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *out = NULL;
        struct error error = {0};
        assert_int_equal(experiment_expand(cases[i].template, variables, 2, &out, &error), 0);
        assert_string_equal(out, cases[i].expanded);
        free(out);
    }
    static const char *const wrong[] = {"{name",   "name}",         "{nmae}", "{Name}",
                                        "{peers}", "{port.client}", "{port}"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        char *out = NULL;
        struct error error = {0};
        assert_int_equal(experiment_expand(wrong[i], variables, 2, &out, &error), -EINVAL);
        assert_null(out);
        assert_compare(strlen(error.message), >, 20);
    }
}

/* Checks that the shipped examples parse and have the expected nodes and steps. */
static void examples_parse(void **state)
{
    (void)state;
    static const struct {
        const char *file;
        size_t nodes;
        enum experiment_action action;
    } cases[] = {{"three", 3, EXPERIMENT_ISOLATE}, {"five", 5, EXPERIMENT_SPLIT}};
    const char *root = getenv("SEVER_SOURCE_DIR");
    for (size_t i = 0; i < 2; i++) {
        char path[1024], text[16384];
        struct experiment experiment;
        struct error error = {0};
        snprintf(path, sizeof(path), "%s/examples/split-brain/%s.yaml", root ? root : ".",
                 cases[i].file);
        FILE *file = fopen(path, "rb");
        assert_non_null(file);
        size_t length = fread(text, 1, sizeof(text), file);
        fclose(file);
        int result = experiment_parse(text, length, path, &experiment, &error);
        if (result)
            print_message("%s: %s\n", error.place, error.message);
        assert_int_equal(result, 0);
        assert_int_equal(experiment.cluster.node_count, cases[i].nodes);
        assert_int_equal(experiment.step_count, 2);
        assert_int_equal(experiment.steps[0].action, cases[i].action);
        assert_int_equal(experiment.steps[1].action, EXPERIMENT_HEAL);
        assert_string_equal(experiment.steps[1].name, experiment.steps[0].name);
        assert_int_equal(experiment.expectations[0].kind, EXPECT_LINEARIZABLE);
        experiment_free(&experiment);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(retry_policies_are_parsed),
        cmocka_unit_test(every_field_of_a_valid_file_is_parsed),
        cmocka_unit_test(minority_exit_statuses_are_parsed),
        cmocka_unit_test(availability_qualifiers_are_parsed),
        cmocka_unit_test(expands_templates),
        cmocka_unit_test(examples_parse),
    };
    return cmocka_run_group_tests_name("experiment", tests, NULL, NULL);
}
