#include "tests/lib/test.h"

#include <string.h>

#include "chaos/workload/choice.h"
#include "chaos/workload/pace.h"
#include "proxy/base/monotonic.h"

static const struct experiment_workload workload = {.clients = 12, .rate_per_s = 60};

static struct pace begin(uint64_t cluster_ms, uint64_t machine_ms)
{
    return (struct pace){
        .nodes = node_set_all(3),
        .limits = {2 * NS_PER_S, NS_PER_MS, cluster_ms * NS_PER_MS, machine_ms * NS_PER_MS, true}};
}

static void respond(struct pace *pace, size_t node, enum history_outcome outcome, int times)
{
    for (int i = 0; i < times; i++)
        pace_note_response(
            pace, node, &(struct history_operation){.function = HISTORY_WRITE, .outcome = outcome});
}

static unsigned count_per_minute(const struct pace *pace, unsigned node)
{
    uint64_t stride = pace_find_stride(pace, &workload, node);
    unsigned count = 0;
    for (uint64_t slot = 0; slot < 60 * NS_PER_S / workload_slot_ns(&workload); slot++)
        for (unsigned client = node; client < workload.clients; client += 3)
            count += pace_uses_slot(&workload, stride, client, slot);
    return count;
}

static void a_refusing_node_gets_five_requests_a_second_until_it_accepts_one(void **state)
{
    (void)state;
    struct pace pace = begin(1, 12);
    respond(&pace, 1, HISTORY_FAIL, 2);
    assert_int_equal(count_per_minute(&pace, 1), 1200);
    respond(&pace, 1, HISTORY_UNKNOWN, 1);
    assert_int_equal(count_per_minute(&pace, 0), 1200);
    assert_int_equal(count_per_minute(&pace, 1), 300);
    respond(&pace, 1, HISTORY_OK, 1);
    assert_int_equal(count_per_minute(&pace, 1), 1200);
}

static void a_steady_node_gets_at_most_five_requests_a_second(void **state)
{
    (void)state;
    struct pace fast = begin(1, 12), slow = begin(1, 500);
    fast.steady = slow.steady = node_set_of(1);
    assert_int_equal(count_per_minute(&fast, 0), 1200);
    assert_int_equal(count_per_minute(&fast, 1), 300);
    assert_int_equal(count_per_minute(&slow, 1), count_per_minute(&slow, 0));
}

static void the_writer_gets_most_of_what_the_machine_affords(void **state)
{
    (void)state;
    struct pace pace = begin(1, 300);
    respond(&pace, 1, HISTORY_FAIL, 3);
    respond(&pace, 2, HISTORY_FAIL, 3);
    assert_int_equal(count_per_minute(&pace, 0), 400);
    assert_int_equal(count_per_minute(&pace, 1), 100);
    respond(&pace, 0, HISTORY_FAIL, 3);
    assert_int_equal(count_per_minute(&pace, 1), 200);
}

static void no_node_gets_more_than_the_cluster_sustains(void **state)
{
    (void)state;
    struct pace pace = begin(500, 12);
    respond(&pace, 1, HISTORY_FAIL, 3);
    assert_int_equal(count_per_minute(&pace, 0), 120);
    assert_int_equal(count_per_minute(&pace, 1), 120);
}

static void at_any_pace_some_clients_of_each_node_collide(void **state)
{
    (void)state;
    const struct experiment_workload racing = {.clients = 12, .rate_per_s = 60, .collides = true};
    for (uint64_t interval_ms = 50; interval_ms <= 1000; interval_ms += 50) {
        const struct pace pace = begin(interval_ms, 1);
        uint64_t stride = pace_find_stride(&pace, &racing, 0);
        unsigned collisions = 0;
        for (uint64_t slot = 0; slot < 3 * stride; slot++) {
            unsigned senders = 0;
            for (unsigned client = 0; client < 6; client++)
                senders += pace_uses_slot(&racing, stride, client, slot);
            collisions += senders == 6 && choice_is_collision(slot);
        }
        assert_int_equal(collisions, 1);
    }
}

static void a_rate_that_the_latency_does_not_explain_gets_its_reason(void **state)
{
    (void)state;
    struct pace_limits limits = {.latency_ns = 600 * NS_PER_MS,
                                 .cluster_interval_ns = 550 * NS_PER_MS};
    assert_string_equal(pace_explain_rate(&limits), "");
    limits.latency_ns = 38 * NS_PER_MS;
    assert_non_null(strstr(pace_explain_rate(&limits), "queued up or failed"));
    limits.machine_interval_ns = NS_PER_S;
    assert_non_null(strstr(pace_explain_rate(&limits), "a lighter command"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refusing_node_gets_five_requests_a_second_until_it_accepts_one),
        cmocka_unit_test(a_steady_node_gets_at_most_five_requests_a_second),
        cmocka_unit_test(the_writer_gets_most_of_what_the_machine_affords),
        cmocka_unit_test(no_node_gets_more_than_the_cluster_sustains),
        cmocka_unit_test(at_any_pace_some_clients_of_each_node_collide),
        cmocka_unit_test(a_rate_that_the_latency_does_not_explain_gets_its_reason),
    };
    return cmocka_run_group_tests_name("workload/pace", tests, NULL, NULL);
}
