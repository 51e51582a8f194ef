/* Plays random faults against a fake application that depends on a fake database. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/nemesis.h"
#include "proxy/base/monotonic.h"

enum { DB = 1, APP = 2, PROXY = 4, SEEDS = 300, PROBE_MS = 200 };

struct fake {
    bool reconnects, has_proxy;
    bool is_connected, is_broken;
    uint64_t now_ms, probed_ms, first_kill_ms;
    node_set down, paused, killed, first_killed;
    struct nemesis *nemesis;
};

static uint64_t now(void *context)
{
    return NS_PER_S + ((struct fake *)context)->now_ms * NS_PER_MS;
}

static int wait_until(void *context, uint64_t until_ns, struct error *error)
{
    (void)error;
    ((struct fake *)context)->now_ms = (until_ns - NS_PER_S + NS_PER_MS - 1) / NS_PER_MS;
    return 0;
}

static enum cluster_node_state node_state(void *context, size_t node)
{
    const struct fake *fake = context;
    if (node_set_has(fake->down, node))
        return CLUSTER_DOWN;
    return node_set_has(fake->paused, node) ? CLUSTER_PAUSED : CLUSTER_RUNNING;
}

static int change_network(void *context, const struct cluster_change *change, struct error *error)
{
    (void)context, (void)change, (void)error;
    return 0;
}

static int measure(void *context, struct cluster_rule *rule, struct text *evidence,
                   struct error *error)
{
    (void)context, (void)rule, (void)evidence, (void)error;
    return 1;
}

/* Only a kill of the database breaks the connection, and a kill of the application repairs it. */
static int send_signal(void *context, const struct experiment_step *step, node_set nodes,
                       struct error *error)
{
    struct fake *fake = context;
    node_set killed = step->action == EXPERIMENT_KILL ? nodes : 0;
    (void)error;
    fake->down = (fake->down & ~nodes) | killed;
    fake->paused = step->action == EXPERIMENT_PAUSE ? fake->paused | nodes : fake->paused & ~nodes;
    if (!fake->killed) {
        fake->first_killed = killed;
        fake->first_kill_ms = fake->now_ms;
    }
    fake->killed |= killed;
    fake->is_broken |= killed & DB && fake->is_connected && !fake->reconnects;
    if (killed & APP)
        fake->is_broken = fake->is_connected = false;
    return 0;
}

static int confirm(void *context, const struct experiment_step *step, size_t node,
                   struct cluster_outcome *outcome, struct error *error)
{
    (void)context, (void)step, (void)node, (void)outcome, (void)error;
    return 0;
}

static void probe(void *context, uint64_t now_ns, const uint8_t *side)
{
    struct fake *fake = context;
    bool is_due = fake->now_ms >= fake->probed_ms + PROBE_MS;
    bool serves = !fake->is_broken && !fake->down && !fake->paused && !side[0] && !side[1];
    (void)now_ns;
    fake->probed_ms = is_due ? fake->now_ms : fake->probed_ms;
    fake->is_connected |= is_due && serves;
    /* Behind a proxy, the application has only a health check, which does not use the database. */
    node_set front = fake->has_proxy ? PROXY : APP;
    node_set healthy = fake->has_proxy ? (DB | APP) & ~(fake->down | fake->paused) : 0;
    if (is_due)
        nemesis_note_requests(fake->nemesis, healthy | (serves ? front : 0), serves ? 0 : front);
    else
        nemesis_note_requests(fake->nemesis, 0, 0);
}

static struct fake play(uint64_t seed, struct fake fake)
{
    static const struct cluster_operations operations = {.now = now,
                                                         .wait = wait_until,
                                                         .state = node_state,
                                                         .change_network = change_network,
                                                         .measure = measure,
                                                         .signal = send_signal,
                                                         .confirm = confirm};
    static const char text[] =
        "cluster: {network: lab, nodes: [db, app], command: [server], ports: {client: 80},\n"
        "          without_clients: {db: non-voting}}\n"
        "probes: {up: {shell: check}}\n"
        "nemesis: {faults: [partition, kill, pause, delay]}\n";
    static const char stack[] =
        "cluster: {network: lab, nodes: [db, app, proxy], command: [server], ports: {client: 80}}\n"
        "probes: {up: {shell: check}}\n"
        "nemesis: {faults: [partition, kill, pause, delay]}\n";
    const char *file = fake.has_proxy ? stack : text;
    struct experiment experiment;
    struct error error = {0};
    if (experiment_parse(file, strlen(file), "test", &experiment, &error) < 0)
        fail_msg("%s", error.message);
    experiment.cluster.is_stack = fake.has_proxy;
    if (fake.has_proxy) {
        experiment.cluster.order.after[1][AFTER_HEALTHY] = DB;
        experiment.cluster.order.after[2][AFTER_HEALTHY] = APP;
    }
    fake.nemesis = nemesis_create(
        &(struct nemesis_setup){.experiment = &experiment,
                                .cluster = {&operations, &fake, .has_unknown_timeouts = true},
                                .seed = seed,
                                .start_ns = now(&fake),
                                .events = {.context = &fake, .on_tick = probe}});
    assert_int_equal(nemesis_play(fake.nemesis, &error), 0);
    nemesis_destroy(fake.nemesis);
    experiment_free(&experiment);
    return fake;
}

static void any_three_seeds_leave_a_stuck_application_stuck(void **state)
{
    (void)state;
    for (uint64_t seed = 1, misses = 0; seed <= SEEDS; seed++) {
        misses = play(seed, (struct fake){0}).is_broken ? 0 : misses + 1;
        assert_compare(misses, <, 3);
    }
}

static void an_application_behind_a_proxy_stays_stuck(void **state)
{
    (void)state;
    for (uint64_t seed = 1, misses = 0; seed <= SEEDS; seed++) {
        misses = play(seed, (struct fake){.has_proxy = true}).is_broken ? 0 : misses + 1;
        assert_compare(misses, <, 3);
    }
}

static void a_healthy_application_is_still_killed(void **state)
{
    size_t with_app = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        node_set killed = play(seed, (struct fake){.reconnects = true}).killed;
        assert_int_not_equal(killed, 0);
        with_app += (killed & APP) != 0;
    }
    assert_compare(with_app, >, SEEDS / 2);
}

static void the_first_kill_waits_for_a_slow_first_response(void **state)
{
    enum { SILENT_MS = 2000 };
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed += 3) {
        struct fake fake = play(seed, (struct fake){.has_proxy = true, .probed_ms = SILENT_MS});
        assert_int_equal(fake.first_killed, DB);
        assert_compare(fake.first_kill_ms, >=, SILENT_MS + PROBE_MS);
    }
}

static void an_application_that_never_responds_still_gets_faults(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        assert_int_not_equal(play(seed, (struct fake){.probed_ms = UINT32_MAX}).killed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_three_seeds_leave_a_stuck_application_stuck),
        cmocka_unit_test(an_application_behind_a_proxy_stays_stuck),
        cmocka_unit_test(the_first_kill_waits_for_a_slow_first_response),
        cmocka_unit_test(an_application_that_never_responds_still_gets_faults),
        cmocka_unit_test(a_healthy_application_is_still_killed)};
    return cmocka_run_group_tests_name("stuck", tests, NULL, NULL);
}
