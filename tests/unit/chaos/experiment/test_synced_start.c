#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/experiment/write.h"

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
        cmocka_unit_test(most_random_seeds_begin_with_synced_disks),
        cmocka_unit_test(a_variation_of_recorded_steps_keeps_the_disks_of_their_seed),
    };
    return cmocka_run_group_tests_name("synced start", tests, NULL, NULL);
}
