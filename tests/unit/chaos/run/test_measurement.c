#include "tests/lib/test.h"

#include <math.h>
#include <stdio.h>

#include "chaos/run/measurement.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"

enum { NODES = 3, STEP_MS = 10, LIMIT_MS = 600000, SEEDS = 30 };

struct store { /* This models a cluster and its clients. */
    uint64_t write_ms, cost_ms, timeout_ms;
    uint64_t growth_ms, growth_percent; /* Each write takes this much longer than the last. */
    bool is_serial;                     /* All writes wait in one queue. */
    uint64_t throttle_ms;               /* It refuses a write that follows another one sooner. */
    unsigned failing_every;             /* One of this many writes fails. */
    uint64_t joins_ms, starting_ms;     /* Until the first of these times, the last node fails. */
    const char *early_read;             /* its response to reads until then */
    double spread;                      /* the standard deviation of the times' logarithm */
    uint64_t cold_ms;       /* The first write takes this much longer, later ones less. */
    uint64_t hashes_per_ms; /* A write mines a block, which gets harder in steps. */
    uint64_t busy_from_ms, busy_for_ms; /* Meanwhile, the requests are several times slower. */
    bool has_busy_disk;                 /* That spares the reads. */
    bool has_fourth_node;               /* It gets no requests. */
    node_set possible_replicas;
    struct random_stream random;
    unsigned stored;
    struct measurement_result earlier;
    uint64_t free_ns;
    unsigned writes;
};

static double draw_fraction(struct store *store)
{
    return (double)((random_next(&store->random) >> 11) + 1) / 0x1p53;
}

static uint64_t draw_time_ns(struct store *store, bool reads, uint64_t now_ns)
{
    double time_ms = reads ? 1 : (double)store->write_ms;
    if (!reads)
        time_ms += (double)store->cold_ms / ++store->stored;
    if (!reads && store->hashes_per_ms) {
        unsigned level = store->stored / 5 + 1;
        time_ms -= log(draw_fraction(store)) * pow(level, 5) / (double)store->hashes_per_ms;
    }
    double radius = sqrt(-2 * log(draw_fraction(store)));
    time_ms *= exp(store->spread * radius * cos(2 * M_PI * draw_fraction(store)));
    uint64_t now_ms = now_ns / NS_PER_MS;
    if (now_ms >= store->busy_from_ms && now_ms < store->busy_from_ms + store->busy_for_ms &&
        !(reads && store->has_busy_disk))
        time_ms *= 8;
    return (uint64_t)(time_ms * NS_PER_MS);
}

static struct history_operation serve(struct store *store, size_t node, bool reads, uint64_t now_ns)
{
    struct history_operation operation = {.function = reads ? HISTORY_READ : HISTORY_WRITE,
                                          .outcome = HISTORY_FAIL,
                                          .invoke_ns = now_ns,
                                          .settled_ns = now_ns + NS_PER_MS,
                                          .reason = "not the leader of k12"};
    snprintf(operation.node, sizeof(operation.node), "n%zu", node + 1);
    if (node == NODES - 1 && now_ns < store->joins_ms * NS_PER_MS) {
        if (reads)
            snprintf(operation.reason, sizeof(operation.reason), "%s", store->early_read);
        return operation;
    }
    if (!reads) {
        if (store->failing_every && ++store->writes % store->failing_every == 0)
            return operation;
        if (store->throttle_ms && now_ns < store->free_ns)
            return operation;
        if (store->is_serial && store->free_ns > now_ns)
            operation.settled_ns = store->free_ns;
        operation.settled_ns += draw_time_ns(store, false, now_ns);
        store->write_ms += store->growth_ms + store->write_ms * store->growth_percent / 100;
        store->free_ns = operation.settled_ns + store->throttle_ms * NS_PER_MS;
    } else {
        operation.settled_ns = now_ns + draw_time_ns(store, true, now_ns);
    }
    operation.outcome = HISTORY_OK;
    return operation;
}

static void advance(struct measurement *measurement, const struct store *store,
                    const struct history *sent, uint64_t now_ns)
{
    static char names[][RULESET_NAME_MAX] = {"n1", "n2", "n3", "n4"};
    static struct experiment_cluster cluster = {.system = EXPERIMENT_CLIENT, .nodes = names};
    cluster.node_count = NODES + store->has_fourth_node;
    struct history settled = {0};
    struct measurement_view view = {{.history = &settled, .cluster = &cluster, .end_ns = now_ns},
                                    now_ns,
                                    store->cost_ms * NS_PER_MS,
                                    now_ns < store->starting_ms * NS_PER_MS,
                                    store->possible_replicas};
    for (size_t i = 0; i < sent->count; i++) {
        if (sent->operations[i].settled_ns <= now_ns)
            history_add(&settled, &sent->operations[i]);
        else if (sent->operations[i].invoke_ns < view.scope.end_ns)
            view.scope.end_ns = sent->operations[i].invoke_ns;
    }
    measurement_advance(measurement, &view);
    history_free(&settled);
}

static unsigned count_in_flight(const struct history *sent, uint64_t now_ns)
{
    unsigned count = 0;
    for (size_t i = 0; i < sent->count; i++)
        count += sent->operations[i].settled_ns > now_ns;
    return count;
}

static struct measurement follow(struct store store)
{
    const struct experiment_workload workload = {.clients = 12,
                                                 .rate_per_s = 60,
                                                 .timeout_ns = store.timeout_ms * NS_PER_MS,
                                                 .has_stated_timeout = store.timeout_ms > 0};
    struct measurement measurement = measurement_begin(&workload, &store.earlier);
    struct history sent = {0};
    uint64_t due_ns = 0;
    for (uint64_t now_ms = STEP_MS; measurement.state < MEASUREMENT_DONE; now_ms += STEP_MS) {
        const struct pace pace = {.limits = measurement.result.limits,
                                  .nodes = node_set_all(NODES)};
        uint64_t now_ns = now_ms * NS_PER_MS;
        assert_true(now_ms < LIMIT_MS);
        if (now_ns >= due_ns && count_in_flight(&sent, now_ns) < workload.clients &&
            (!pace_is_unknown(&pace) || sent.count < NODES)) {
            struct history_operation operation =
                serve(&store, sent.count % NODES, sent.count % 4 == 3, now_ns);
            history_add(&sent, &operation);
            due_ns =
                now_ns + pace_find_stride(&pace, &workload, 0) * NS_PER_S / workload.rate_per_s;
        }
        if (now_ms % 100 == 0)
            advance(&measurement, &store, &sent, now_ns);
    }
    history_free(&sent);
    measurement.result.length_ns = measurement.result.length_ns ?: due_ns;
    measurement.workload = NULL;
    return measurement;
}

static struct measurement_result measure(struct store store)
{
    const struct measurement measurement = follow(store);
    assert_int_equal(measurement.state, MEASUREMENT_DONE);
    assert_int_equal(measurement.slowdown.state, SLOWDOWN_ABSENT);
    return measurement.result;
}

#define assert_ms(time_ns, least, most) assert_in_range((time_ns) / NS_PER_MS, least, most)

static void a_quick_cluster_keeps_its_rate_and_is_measured_faster_later(void **state)
{
    (void)state;
    struct measurement_result result = measure((struct store){.write_ms = 3, .cost_ms = 1});
    assert_ms(result.length_ns, 1500, 2000);
    assert_ms(result.limits.timeout_ns, 2000, 2000);
    assert_ms(result.limits.cluster_interval_ns + result.limits.machine_interval_ns, 1, 50);
    assert_ms(measure((struct store){.earlier = result}).length_ns, 800, 1000);
}

static void only_a_possible_replica_without_requests_is_awaited(void **state)
{
    (void)state;
    struct store store = {.write_ms = 3, .has_fourth_node = true};
    store.possible_replicas = node_set_all(NODES);
    assert_ms(measure(store).length_ns, 1500, 2000);
    store.possible_replicas = node_set_of(NODES);
    assert_ms(measure(store).length_ns, 6000, 6200);
}

static void slow_writes_get_a_longer_timeout_unless_one_is_stated(void **state)
{
    (void)state;
    struct measurement_result result = measure((struct store){.write_ms = 1600});
    assert_ms(result.limits.timeout_ns, 4800, 6000);
    assert_ms(result.limits.cluster_interval_ns, 1600, 1700);
    result = measure((struct store){.write_ms = 1600, .timeout_ms = 1900});
    assert_ms(result.limits.timeout_ns, 1900, 1900);
}

static void a_shared_queue_gets_less_than_it_can_serve(void **state)
{
    (void)state;
    for (uint64_t write_ms = 100; write_ms <= 1600; write_ms *= 2) {
        struct measurement_result result =
            measure((struct store){.write_ms = write_ms, .is_serial = true});
        assert_ms(result.limits.cluster_interval_ns, NODES * write_ms, write_ms * NODES * 2);
        assert_ms(result.limits.latency_ns, write_ms, write_ms * 3 / 2);
    }
}

static void writes_that_keep_getting_slower_end_the_measurement(void **state)
{
    (void)state;
    for (uint64_t percent = 6; percent <= 10; percent += 2) {
        const struct store store = {.write_ms = 200, .growth_percent = percent};
        assert_int_equal(follow(store).state, MEASUREMENT_SLOWS);
    }
    const struct store mild = {.write_ms = 10, .growth_ms = 1};
    assert_int_equal(follow(mild).state, MEASUREMENT_DONE);
}

/* Returns how many of the generated series end the measurement. */
static unsigned count_alarms(struct store store)
{
    unsigned alarms = 0;
    uint64_t total_ns = 0;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        store.random.key = seed;
        store.busy_from_ms = 500 + 100 * (seed % 40);
        const struct measurement measurement = follow(store);
        alarms += measurement.state == MEASUREMENT_SLOWS;
        total_ns += measurement.result.length_ns;
    }
    print_message("%u alarms in %d series, which took %.0f s on average\n", alarms, SEEDS,
                  (double)total_ns / SEEDS / NS_PER_S);
    return alarms;
}

static void mining_that_gets_harder_in_random_steps_is_noticed(void **state)
{
    (void)state;
    static const struct store stores[] = {
        {.write_ms = 200, .hashes_per_ms = 25, .spread = 0.2},
        {.write_ms = 200, .hashes_per_ms = 100, .spread = 0.2, .failing_every = 3},
        {.write_ms = 200, .hashes_per_ms = 100, .spread = 0.2, .is_serial = true},
    };
    unsigned alarms = 0;
    for (size_t i = 0; i < sizeof(stores) / sizeof(stores[0]); i++)
        alarms += count_alarms(stores[i]);
    assert_true(alarms >= sizeof(stores) / sizeof(stores[0]) * SEEDS * 9 / 10);
}

static void healthy_stores_with_changing_times_are_never_stopped(void **state)
{
    (void)state;
    static const struct store stores[] = {
        {.write_ms = 800, .spread = 1},
        {.write_ms = 400, .spread = 0.7, .is_serial = true},
        {.write_ms = 300, .spread = 0.4, .cold_ms = 5000},
        {.write_ms = 200, .spread = 0.3, .growth_ms = 10},
        {.write_ms = 100, .spread = 0.3, .growth_ms = 10, .is_serial = true},
        {.write_ms = 250, .spread = 0.4, .busy_for_ms = 20000},
        {.write_ms = 250, .spread = 0.4, .busy_for_ms = LIMIT_MS},
        {.write_ms = 250, .spread = 0.4, .busy_for_ms = 20000, .has_busy_disk = true},
        {.write_ms = 250, .spread = 0.4, .busy_for_ms = 45000, .has_busy_disk = true},
    };
    unsigned alarms = 0;
    for (size_t i = 0; i < sizeof(stores) / sizeof(stores[0]); i++)
        alarms += count_alarms(stores[i]);
    assert_int_equal(alarms, 0);
}

/* Reviews a history of 40 quick writes and reads, and then 20 with these times. */
static bool review(uint64_t write_ms, uint64_t read_ms, bool times_out)
{
    struct history history = {0};
    for (unsigned i = 0; i < 120; i++) {
        bool reads = i % 2, is_late = i >= 80, fails = is_late && !reads && times_out;
        uint64_t time_ms = !is_late ? 200 : reads ? read_ms : write_ms;
        history_add(&history,
                    &(struct history_operation){.function = reads ? HISTORY_READ : HISTORY_WRITE,
                                                .outcome = fails ? HISTORY_UNKNOWN : HISTORY_OK,
                                                .timed_out = fails,
                                                .invoke_ns = i * NS_PER_S,
                                                .settled_ns = i * NS_PER_S + time_ms * NS_PER_MS});
    }
    bool is_slower =
        slowdown_review(&(struct slowdown){0}, &(struct effect_scope){.history = &history});
    history_free(&history);
    return is_slower;
}

static void a_late_slowdown_differs_from_an_outage_and_from_a_busy_machine(void **state)
{
    (void)state;
    assert_true(review(900, 200, false));
    assert_false(review(900, 200, true));
    assert_false(review(900, 900, false));
    assert_false(review(200, 200, false));
}

static void a_lower_rate_stays_only_if_it_prevents_failures(void **state)
{
    (void)state;
    struct measurement_result result = measure((struct store){.throttle_ms = 90});
    assert_ms(result.limits.cluster_interval_ns, 270, 600);
    assert_false(result.has_failures);
    result = measure((struct store){.failing_every = 4});
    assert_ms(result.limits.cluster_interval_ns, 1, 50);
    assert_true(result.has_failures);
    assert_ms(measure((struct store){.failing_every = 4, .earlier = result}).length_ns, 6000, 6500);
    assert_ms(measure((struct store){.failing_every = 40}).length_ns, 6000, 6500);
}

static void heavy_commands_get_fewer_requests(void **state)
{
    (void)state;
    assert_ms(measure((struct store){.cost_ms = 22}).limits.machine_interval_ns, 264, 264);
    assert_ms(measure((struct store){.cost_ms = 900}).limits.machine_interval_ns, 2700, 2700);
}

static void an_empty_replica_is_awaited_but_not_for_ever(void **state)
{
    (void)state;
    struct store store = {.joins_ms = 5000, .early_read = "(nil)"};
    store.earlier = measure(store);
    assert_int_equal(store.earlier.reader_count, NODES);
    assert_ms(measure(store).length_ns, 5000, 7000);
    assert_ms(measure((struct store){.joins_ms = LIMIT_MS, .early_read = "(nil)"}).length_ns, 6000,
              6100);
}

static void a_refusing_node_is_awaited_only_while_the_cluster_starts(void **state)
{
    (void)state;
    struct store store = {.joins_ms = 15000, .early_read = "not the leader of k1"};
    assert_ms(measure(store).length_ns, 1500, 2000);
    store.starting_ms = LIMIT_MS;
    assert_ms(measure(store).length_ns, 15000, 17000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quick_cluster_keeps_its_rate_and_is_measured_faster_later),
        cmocka_unit_test(only_a_possible_replica_without_requests_is_awaited),
        cmocka_unit_test(slow_writes_get_a_longer_timeout_unless_one_is_stated),
        cmocka_unit_test(a_shared_queue_gets_less_than_it_can_serve),
        cmocka_unit_test(writes_that_keep_getting_slower_end_the_measurement),
        cmocka_unit_test(mining_that_gets_harder_in_random_steps_is_noticed),
        cmocka_unit_test(healthy_stores_with_changing_times_are_never_stopped),
        cmocka_unit_test(a_late_slowdown_differs_from_an_outage_and_from_a_busy_machine),
        cmocka_unit_test(a_lower_rate_stays_only_if_it_prevents_failures),
        cmocka_unit_test(heavy_commands_get_fewer_requests),
        cmocka_unit_test(an_empty_replica_is_awaited_but_not_for_ever),
        cmocka_unit_test(a_refusing_node_is_awaited_only_while_the_cluster_starts),
    };
    return cmocka_run_group_tests_name("run/measurement", tests, NULL, NULL);
}
