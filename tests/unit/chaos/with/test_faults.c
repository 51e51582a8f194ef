/* Plays the rounds of `sever with --nemesis random` in virtual time, to test their distribution. */
#include "tests/lib/test.h"

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/with/faults.h"
#include "proxy/base/monotonic.h"

enum { SEEDS = 300 };

static uint64_t now_ns;

static uint64_t now(void *context)
{
    (void)context;
    return now_ns;
}

static enum cluster_node_state state(void *context, size_t node)
{
    (void)context, (void)node;
    return CLUSTER_RUNNING;
}

static int change(void *context, const struct cluster_change *what, struct error *error)
{
    (void)error;
    for (size_t i = 0; i < what->added_count; i++)
        *(bool *)context |= what->added[i]->fault_count == 0;
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)context, (void)rule, (void)evidence, (void)error;
    return 1;
}

/* Returns the percentage of the round in which a fault was active. */
static uint64_t play_round(uint64_t seed, bool *has_cut)
{
    static const struct cluster_operations operations = {
        .now = now, .state = state, .change_network = change, .measure = measure};
    char nodes[][RULESET_NAME_MAX] = {WITH_APP, "db"};
    struct experiment round = {.cluster = {.nodes = nodes, .node_count = 2}};
    uint64_t faulty_ns = 0, healed_ns = 0, next_ns;
    round.nemesis.kinds = experiment_nemesis_kinds_needing(NEMESIS_NEEDS_LINKS);
    with_faults_draw_round(seed, &round);
    now_ns = 1;
    struct nemesis *nemesis = nemesis_create(
        &(struct nemesis_setup){.experiment = &round,
                                .cluster = {.operations = &operations, .context = has_cut},
                                .seed = seed,
                                .start_ns = now_ns});
    for (; nemesis_advance(nemesis, &next_ns, &(struct error){0}) == 0 && next_ns; now_ns = next_ns)
        if (nemesis_rule(nemesis, 0, &(size_t){0})) {
            faulty_ns += next_ns - now_ns;
            healed_ns = next_ns;
        }
    nemesis_destroy(nemesis);
    /* Even a connection that backed off during the whole burst gets time to work. */
    assert_compare(2 * healed_ns + NS_PER_S / 2, <, now_ns);
    return 100 * faulty_ns / now_ns;
}

static void every_round_has_faults_and_is_mostly_healthy(void **unused)
{
    uint64_t sum = 0, cuts = 0;
    (void)unused;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        bool has_cut = false;
        uint64_t percent = play_round(seed, &has_cut);
        assert_in_range(percent, 1, 40);
        sum += percent;
        cuts += has_cut;
    }
    assert_compare(sum / SEEDS, >=, 25);
    assert_compare(cuts, >=, SEEDS * 9 / 10);
}

static void resets_come_first_and_never_share_a_round_with_faults_that_drop_them(void **unused)
{
    const unsigned links = experiment_nemesis_kinds_needing(NEMESIS_NEEDS_LINKS);
    const unsigned resets = experiment_nemesis_kinds_needing(NEMESIS_NEEDS_CONNECTIONS);
    (void)unused;
    for (uint64_t round = 0; round < 4; round++) {
        assert_int_equal(with_faults_round_kinds(links | resets, round),
                         round % 2 ? links : resets | 1U << NEMESIS_DELAY);
        assert_int_equal(with_faults_round_kinds(links, round), links);
        assert_int_equal(with_faults_round_kinds(resets, round), resets);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_round_has_faults_and_is_mostly_healthy),
        cmocka_unit_test(resets_come_first_and_never_share_a_round_with_faults_that_drop_them)};
    return cmocka_run_group_tests_name("with/faults", tests, NULL, NULL);
}
