#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/image.h"
#include "chaos/experiment/write.h"

#define BODY                                                                                       \
    "name: x\nduration: 5s\ncluster: {nodes: 3, command: x, ports: {client: 1}}\n"                 \
    "workload: {kind: register, clients: 3, rate: 10}\ntimeline: [{at: 1s, power-off: "            \
    "n1}]\nexpect: [linearizable]\n"

static void check_rules(const char *text, bool is_old, struct experiment *experiment)
{
    struct text rules = {0};
    assert_int_equal(experiment_parse(text, strlen(text), "test", experiment, NULL), 0);
    assert_int_equal(experiment->cluster.disk.is_first_model, is_old);
    assert_int_equal(experiment->cluster.power_off_only_kills, is_old);
    assert_int_equal(experiment->cluster.draws_aims, !is_old);
    assert_int_equal(experiment->audit.reads_back, !is_old);
    format_describe(experiment, &rules);
    assert_int_equal(strstr(text_get(&rules), "disk_model is 1") != NULL, is_old);
    text_free(&rules);
}

static void a_file_and_its_replays_have_the_rules_of_its_version(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool is_old;
    } cases[] = {
        {BODY, false},
        {BODY "paths: {files: /, programs: /}\n", false},
        {BODY "replay: true\nformat: 3\n", false},
        {FORMAT_VIRTUAL_HEADER "\n" BODY "virtual: {original: true}\n", false},
        {FORMAT_VIRTUAL_HEADER "\n" BODY "virtual: {original: false}\n", true},
        {BODY "replay: true\n", true},
        {BODY "format: 1\n", true},
        {FORMAT_REPLAY_HEADER "\n" BODY, true},
        {"expected: fail\n" FORMAT_SHRUNK_HEADER " To reproduce it:\n" BODY, true},
    };
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        const char *text = cases[i / 2].text;
        struct experiment original, copy;
        struct text out = {0};
        check_rules(text, cases[i / 2].is_old, &original);
        text_append(&out, FORMAT_REPLAY_HEADER "\n");
        assert_int_equal(
            i % 2 ? experiment_write(text, strlen(text), &original, NULL, 0, &out, NULL)
                  : experiment_write_canonical(text, strlen(text), &original, &out, NULL),
            0);
        check_rules(text_get(&out), cases[i / 2].is_old, &copy);
        experiment_free(&original);
        experiment_free(&copy);
        text_free(&out);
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

static void an_entry_point_is_pid_1_only_from_format_4_on(void **state)
{
    (void)state;
    for (int format = 3; format <= 4; format++) {
        struct experiment experiment;
        struct text text = {0};
        text_append(
            &text, "format: %d\ncluster: {network: lab, nodes: 1, image: redis}\nnemesis: random\n",
            format);
        assert_int_equal(experiment_parse(text.data, text.length, "test", &experiment, NULL), 0);
        assert_int_equal(experiment.cluster.launches[0].image->has_init, format == 3);
        experiment_free(&experiment);
        text_free(&text);
    }
}

static void each_rule_begins_with_one_version_and_stays(void **state)
{
    (void)state;
    for (enum format_rule rule = 0; rule < FORMAT_RULES; rule++) {
        assert_false(format_has(&(struct experiment){.format = 1}, rule));
        assert_true(format_has(&(struct experiment){.format = EXPERIMENT_FORMAT}, rule));
    }
    assert_true(format_has(&(struct experiment){.format = 5}, FORMAT_STALLS));
    assert_false(format_has(&(struct experiment){.format = 6}, FORMAT_FEWER_STALLS));
}

#define DISKS "cluster: {network: lab, nodes: 1, command: x, ports: {client: 1}, disk: {}"
#define RANDOM "}\nnemesis: random\n"
#define TIMELINE                                                                                   \
    "}\nname: x\nduration: 2s\ntimeline: [{at: 1s, power-off: n1}]\nexpect: [no node crashes]\n"

/* Returns how many of ten seeds begin with synced disks. Each timeline that is written for one of
 * them must keep that choice, whichever seed it is then run with. */
static unsigned count_synced_starts(const char *text)
{
    struct experiment original, copy;
    struct error error = {0};
    unsigned count = 0;
    if (experiment_parse(text, strlen(text), "test", &original, &error))
        fail_msg("%s", error.message);
    for (original.seed = 1; original.seed <= 10; original.seed++) {
        struct text out = {0};
        count += experiment_has_synced_start(&original);
        assert_int_equal(experiment_write(text, strlen(text), &original, NULL, 0, &out, NULL), 0);
        assert_int_equal(experiment_parse(out.data, out.length, "copy", &copy, NULL), 0);
        for (copy.seed = 1; copy.seed <= 5; copy.seed++)
            assert_int_equal(experiment_has_synced_start(&copy),
                             experiment_has_synced_start(&original));
        experiment_free(&copy);
        text_free(&out);
    }
    experiment_free(&original);
    return count;
}

static void most_random_seeds_begin_with_synced_disks(void **state)
{
    (void)state;
    assert_int_equal(count_synced_starts(DISKS RANDOM), 8);
    assert_int_equal(count_synced_starts(DISKS RANDOM "format: 7\n"), 0);
    assert_int_equal(count_synced_starts(DISKS ", synced_start: false" RANDOM), 0);
    assert_int_equal(count_synced_starts(DISKS ", synced_start: true" RANDOM), 10);
    assert_int_equal(count_synced_starts(DISKS TIMELINE), 0);
    assert_int_equal(count_synced_starts(DISKS ", synced_start: true" TIMELINE), 10);
}

static void a_variation_of_recorded_steps_keeps_the_disks_of_their_seed(void **state)
{
    (void)state;
    struct experiment original;
    assert_int_equal(experiment_parse(DISKS RANDOM, strlen(DISKS RANDOM), "test", &original, NULL),
                     0);
    original.virtual.recording.duration_ns = original.duration_ns;
    for (original.seed = 2; original.seed <= 3; original.seed++) {
        struct experiment varied = experiment_use_recording(&original);
        varied.seed++;
        assert_int_equal(experiment_has_synced_start(&varied), original.seed == 2);
    }
    experiment_free(&original);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_and_its_replays_have_the_rules_of_its_version),
        cmocka_unit_test(a_newer_version_is_refused_before_its_unknown_keys),
        cmocka_unit_test(each_rule_begins_with_one_version_and_stays),
        cmocka_unit_test(an_entry_point_is_pid_1_only_from_format_4_on),
        cmocka_unit_test(most_random_seeds_begin_with_synced_disks),
        cmocka_unit_test(a_variation_of_recorded_steps_keeps_the_disks_of_their_seed),
    };
    return cmocka_run_group_tests_name("format version", tests, NULL, NULL);
}
