#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/write.h"

#define CLUSTER "cluster: {nodes: 3, command: x, ports: {client: 1}"
#define REST                                                                                       \
    "name: x\nduration: 5s\nworkload: {kind: register, clients: 3, rate: 10}\n"                    \
    "timeline: [{at: 1s, power-off: n1}]\nexpect: [linearizable]\n"
#define BODY CLUSTER "}\n" REST

static struct experiment parse(const char *text)
{
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse(text, strlen(text), "test", &experiment, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
    return experiment;
}

/* Returns the replay and the canonical form that Sever would write for the file. */
static struct text rewrite(const char *text)
{
    struct experiment experiment = parse(text);
    struct text out = {0};
    assert_int_equal(experiment_write(text, strlen(text), &experiment, NULL, 0, &out, NULL), 0);
    assert_int_equal(experiment_write_canonical(text, strlen(text), &experiment, &out, NULL), 0);
    experiment_free(&experiment);
    return out;
}

static void expect_same_experiment(const char *text)
{
    struct text expected = rewrite(BODY), got = rewrite(text);
    assert_string_equal(text_get(&got), text_get(&expected));
    text_free(&expected);
    text_free(&got);
}

static void every_format_is_the_same_experiment(void **state)
{
    (void)state;
    for (int format = 1; format <= EXPERIMENT_FORMAT; format++) {
        struct text text = {0};
        text_append(&text, "format: %d\n" BODY, format);
        expect_same_experiment(text_get(&text));
        text_free(&text);
    }
}

static void a_retired_key_is_dropped_and_named_if_it_asked_for_an_older_rule(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {CLUSTER ", disk_model: 1}\n" REST, "disk_model"},
        {CLUSTER ", silent_power_off: false}\n" REST, "silent_power_off"},
        {CLUSTER ", disk_model: 2, silent_power_off: true}\n" REST, ""},
        {"always_probe_ports: true\n" BODY, "always_probe_ports"},
        {"always_probe_ports: false\n" BODY, ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment = parse(cases[i][0]);
        assert_string_equal(experiment.upgrade.ignored_key ?: "", cases[i][1]);
        experiment_free(&experiment);
        expect_same_experiment(cases[i][0]);
    }
}

static void a_replay_without_a_format_is_a_regression_test(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool is_recorded;
    } cases[] = {
        {BODY, false},
        {BODY "replay: true\n", false},
        {FORMAT_REPLAY_HEADER "\n" BODY "audit: {read_back: true}\n", true},
        {FORMAT_REPLAY_HEADER "\nformat: 2\n" BODY, false},
        {"expected: fail\n" FORMAT_SHRUNK_HEADER " To reproduce it:\n" BODY, true},
        {BODY "virtual: {original: true, record: [[seed, '1']]}\n", true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct experiment experiment = parse(cases[i].text);
        assert_int_equal(experiment.failure.is_recorded, cases[i].is_recorded);
        experiment_free(&experiment);
    }
}

static void a_newer_version_is_refused_before_its_unknown_keys(void **state)
{
    (void)state;
    static const char text[] = "novelty: 1\nformat: 99\n" BODY;
    struct experiment experiment;
    struct error error = {0};
    assert_compare(experiment_parse(text, strlen(text), "test", &experiment, &error), <, 0);
    assert_string_equal(error.place, "test:2:9");
    assert_non_null(strstr(error.message, "upgrade Sever"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_format_is_the_same_experiment),
        cmocka_unit_test(a_retired_key_is_dropped_and_named_if_it_asked_for_an_older_rule),
        cmocka_unit_test(a_replay_without_a_format_is_a_regression_test),
        cmocka_unit_test(a_newer_version_is_refused_before_its_unknown_keys),
    };
    return cmocka_run_group_tests_name("upgrade", tests, NULL, NULL);
}
