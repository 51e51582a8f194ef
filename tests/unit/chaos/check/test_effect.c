/* Each character of a pattern is one write, sent every 200 ms: '+' succeeds, '-' is refused, 'T'
 * times out, and '.' is not sent. */
#include "tests/lib/test.h"

#include <string.h>

#include "chaos/check/liveness/steady.h"
#include "proxy/base/monotonic.h"

#define SLOT_NS (200 * NS_PER_MS)
#define TIMEOUT_NS (4 * SLOT_NS)

static char names[][RULESET_NAME_MAX] = {"n1", "n2"};
static const struct experiment_cluster cluster = {.nodes = names, .node_count = 2};
static struct history history;

static struct effect_scope scope_of(const char *first, const char *second)
{
    history_free(&history);
    for (size_t node = 0; node < 2; node++) {
        const char *pattern = node == 0 ? first : second;
        for (size_t i = 0; pattern[i]; i++) {
            struct history_operation write = {
                .function = HISTORY_WRITE,
                .invoke_ns = i * SLOT_NS,
                .settled_ns = i * SLOT_NS + (pattern[i] == 'T' ? TIMEOUT_NS : NS_PER_MS),
                .timed_out = pattern[i] == 'T'};
            write.outcome = pattern[i] == '+' ? HISTORY_OK : HISTORY_UNKNOWN;
            memcpy(write.node, cluster.nodes[node], sizeof("n1"));
            if (pattern[i] != '.')
                history_add(&history, &write);
        }
    }
    history_sort(&history);
    return (struct effect_scope){&history,   &cluster, false, 0, strlen(first) * SLOT_NS,
                                 TIMEOUT_NS, 0};
}

static void expect(const char *first, const char *second, enum effect_state state, uint64_t slots)
{
    struct effect_scope scope = scope_of(first, second);
    struct effect effect = effect_of_group(&scope, node_set_all(2));
    assert_int_equal(effect.state, state);
    assert_int_equal(effect.after_ns / SLOT_NS, slots);
}

static void a_group_serves_once_one_node_does(void **state)
{
    (void)state;
    expect("++++++++++", "----------", EFFECT_SERVES, 0);
    expect("------++++", "---+++++++", EFFECT_SERVES, 3);
    expect("+T....++++", "", EFFECT_SERVES, 6);
}

static void a_node_is_steady_once_it_has_served_for_a_while(void **state)
{
    (void)state;
    static const struct {
        const char *writes;
        bool is_steady;
    } cases[] = {{"++", false},          {"+++++", true},        {"------++", false},
                 {"------+++++", true},  {"+++++......", false}, {"+++++------", false},
                 {"+-+-+-+-+-+-", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct effect_scope scope = scope_of(cases[i].writes, "");
        if (steady_find_serving(&scope, node_set_all(2)) != cases[i].is_steady)
            fail_msg("%s", cases[i].writes);
    }
}

static void a_list_without_the_wanted_value_is_service(void **state)
{
    (void)state;
    struct experiment_cluster listing = cluster;
    struct effect_scope scope = scope_of("-----", "-----");
    for (size_t i = 0; i < history.count; i++) {
        history.operations[i].function = HISTORY_READ;
        history.operations[i].listed = strcmp(history.operations[i].node, "n1") == 0;
    }
    listing.client.calibrates = scope.selects_reads = true;
    scope.cluster = &listing;
    assert_int_equal(effect_count_serving(&scope), 1);
    listing.client.reads_key = true;
    assert_int_equal(effect_count_serving(&scope), 0);
}

static void a_failed_read_counts_for_the_write_that_it_has_replaced(void **state)
{
    (void)state;
    struct effect_scope scope = scope_of("-----+++++", "");
    uint64_t after_ns;
    for (size_t i = 0; i < 6; i++) {
        history.operations[i].function = HISTORY_READ;
        history.operations[i].replaces_write = true;
    }
    assert_true(effect_find_return(&scope, 1, &after_ns));
    assert_int_equal(after_ns / SLOT_NS, 6);
}

static void early_successes_are_no_service(void **state)
{
    (void)state;
    expect("+++-------", "", EFFECT_REFUSES, 0);
    expect("+++T...T...", "", EFFECT_BLOCKS, 0);
    expect("..........", "", EFFECT_NO_REQUESTS, 0);
}

static void a_lucky_series_does_not_hide_a_dead_shard(void **state)
{
    (void)state;
    expect("++-+-++--+-+++++", "", EFFECT_SERVES_IN_PART, 0);
    expect("+-+-++-+-++-++++++++++++++++++++++++++++++", "", EFFECT_SERVES, 12);
    expect("++-+-++--+-+++++", "++++++++++++++++", EFFECT_SERVES_IN_PART, 0);
    expect("+++-++++-+++++", "++++++-++++-++", EFFECT_SERVES_IN_PART, 0);
    expect("+---+++++++++", "+----++++++++", EFFECT_SERVES, 4);
    expect("--+---+----+--+---+--", "", EFFECT_SERVES_IN_PART, 0);
}

static void the_slowest_node_that_is_needed_ends_a_recovery(void **state)
{
    (void)state;
    uint64_t after_ns = 0;
    struct effect_scope scope = scope_of("-----+++++", "--++++++++");
    assert_true(effect_find_return(&scope, 1, &after_ns));
    assert_int_equal(after_ns / SLOT_NS, 2);
    assert_true(effect_find_return(&scope, 2, &after_ns));
    assert_int_equal(after_ns / SLOT_NS, 5);
    scope = scope_of("+-++-+-++++", "");
    assert_true(effect_find_return(&scope, 1, &after_ns));
    scope = scope_of("+++++-----", "-----+++++");
    assert_int_equal(effect_count_serving(&scope), 1);
    assert_false(effect_find_return(&scope, 2, &after_ns));
}

static void the_usual_failures_of_a_node_are_not_blamed_on_the_fault(void **state)
{
    (void)state;
    uint64_t after_ns = 0;
    struct effect_scope scope = scope_of("--++++++++-++++++++++++", "++-++-+-++--++-+++-++-+");
    scope.erratic = effect_find_erratic(&scope);
    assert_int_equal(scope.erratic, node_set_of(1));
    assert_int_equal(effect_of_group(&scope, node_set_all(2)).state, EFFECT_SERVES);
    assert_int_equal(effect_of_group(&scope, scope.erratic).state, EFFECT_SERVES_IN_PART);
    assert_true(effect_find_return(&scope, 2, &after_ns));
    scope.begin_ns = 5 * SLOT_NS;
    assert_int_equal(effect_of_group(&scope, scope.erratic).state, EFFECT_SERVES);
    scope = scope_of("++-++-+-+-------------------", "");
    scope.begin_ns = 5 * SLOT_NS;
    scope.erratic = node_set_of(0);
    assert_int_equal(effect_of_group(&scope, scope.erratic).state, EFFECT_REFUSES);
}

static void the_vain_wait_of_another_cluster_ends_the_wait_for_a_failover(void **state)
{
    (void)state;
    struct steady_memory memory = {.reaction_ns = 1};
    const struct steady_memory other = {.has_waited = true};
    const struct steady_fault fault = {.scope = scope_of("------------", ""),
                                       .others = node_set_of(0),
                                       .minimum_ns = NS_PER_S,
                                       .limit_ns = 90 * NS_PER_S};
    assert_int_equal(steady_decide(&fault, &memory), STEADY_AWAITS_FAILOVER);
    assert_true(steady_merge(&other, &memory));
    assert_int_equal(steady_decide(&fault, &memory), STEADY_ENDS);
    assert_false(steady_merge(&other, &memory));
    assert_int_equal(memory.reaction_ns, 1);
}

static void requests_that_still_hang_count_against_a_serving_node(void **state)
{
    (void)state;
    struct steady_fault fault = {.scope = scope_of("++++++++++++", ""),
                                 .others = node_set_of(0),
                                 .minimum_ns = NS_PER_S,
                                 .limit_ns = 90 * NS_PER_S};
    assert_int_equal(steady_decide(&fault, &(struct steady_memory){0}), STEADY_ENDS);
    fault.overdue_ns[0] = NS_PER_S;
    assert_int_equal(steady_decide(&fault, &(struct steady_memory){0}), STEADY_AWAITS_NODES);
    fault.scope = scope_of("+T++T+T++T+++", "");
    fault.scope.timeout_ns = 5 * NS_PER_S;
    assert_int_equal(effect_of_group(&fault.scope, fault.others).state, EFFECT_SERVES_IN_PART);
}

static void no_single_request_decides(void **state)
{
    (void)state;
    expect("--------T....", "", EFFECT_REFUSES, 0);
    expect("--------T", "", EFFECT_REFUSES, 0);
    expect("++++++++++T++", "", EFFECT_SERVES, 0);
    expect("++++++++++++-", "", EFFECT_SERVES, 0);
}

static void a_success_among_failures_is_partial_service(void **state)
{
    (void)state;
    expect("--+-----------", "", EFFECT_SERVES_IN_PART, 0);
    expect("+--+--+", "", EFFECT_SERVES_IN_PART, 0);
    expect("+-+-----------", "", EFFECT_REFUSES, 0);
    expect("-------------+", "", EFFECT_REFUSES, 0);
    expect("--+---------------------------------------", "", EFFECT_REFUSES, 0);
}

static void a_group_serves_in_part_once_one_node_does(void **state)
{
    (void)state;
    struct effect_scope scope =
        scope_of("++-+-++-+-++-++-+-++-+-++-+-++", "------------++-++-+++-++-+++-+");
    struct effect effect = effect_of_group(&scope, node_set_all(2));
    assert_int_equal(effect.state, EFFECT_SERVES_IN_PART);
    assert_int_equal(effect.phase_count, 1);
}

static void a_group_has_the_phases_of_the_node_that_served_longest(void **state)
{
    (void)state;
    struct effect_scope scope = scope_of("+++++++++++++-----", "TTTTTTTTTTTTTT");
    struct effect effect = effect_of_group(&scope, node_set_all(2));
    assert_int_equal(effect.phase_count, 2);
    assert_int_equal(effect.phases[0].state, EFFECT_SERVES);
    assert_int_equal(effect.phases[0].length_ns, 13 * SLOT_NS);
    assert_int_equal(effect.state, EFFECT_REFUSES);
}

enum { NEVER = 500, MINIMUM = 25, LIMIT = 450 };

/* Isolates n1, which stops in one slot, while n2 begins to serve in another. Returns the slot in
 * which the fault ends. */
static size_t isolate(size_t stop, size_t failover, struct steady_memory *memory)
{
    char first[NEVER] = "", second[NEVER] = "";
    struct steady_fault fault = {.affected = 1,
                                 .others = 2,
                                 .minimum_ns = MINIMUM * SLOT_NS,
                                 .limit_ns = LIMIT * SLOT_NS,
                                 .is_partition = true};
    size_t slot = 0;
    do {
        first[slot] = slot < stop ? '+' : '-';
        second[slot] = slot < failover ? '-' : '+';
        slot++;
        fault.scope = scope_of(first, second);
    } while (steady_decide(&fault, memory) != STEADY_ENDS);
    steady_remember(&fault, 0, memory);
    return slot;
}

static void a_fault_lasts_until_every_node_is_steady(void **state)
{
    (void)state;
    assert_int_equal(isolate(0, 5, &(struct steady_memory){0}), MINIMUM);
    assert_int_equal(isolate(0, 30, &(struct steady_memory){0}), 38);
    assert_int_equal(isolate(35, 30, &(struct steady_memory){0}), 43);
    assert_int_equal(isolate(0, 300, &(struct steady_memory){0}), 338);
}

static void the_long_wait_for_a_failover_happens_once(void **state)
{
    (void)state;
    struct steady_memory none = {0}, slow = {0};
    assert_int_equal(isolate(0, NEVER, &none), LIMIT);
    assert_int_equal(isolate(0, NEVER, &none), MINIMUM);
    assert_int_equal(isolate(0, 3, &slow), MINIMUM);
    assert_int_equal(isolate(65, 100, &slow), 113);
    assert_int_equal(isolate(NEVER, 0, &slow), 73);
    assert_int_equal(isolate(0, NEVER, &slow), 241);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_serves_once_one_node_does),
        cmocka_unit_test(the_usual_failures_of_a_node_are_not_blamed_on_the_fault),
        cmocka_unit_test(the_vain_wait_of_another_cluster_ends_the_wait_for_a_failover),
        cmocka_unit_test(requests_that_still_hang_count_against_a_serving_node),
        cmocka_unit_test(no_single_request_decides),
        cmocka_unit_test(a_success_among_failures_is_partial_service),
        cmocka_unit_test(a_group_serves_in_part_once_one_node_does),
        cmocka_unit_test(a_group_has_the_phases_of_the_node_that_served_longest),
        cmocka_unit_test(a_fault_lasts_until_every_node_is_steady),
        cmocka_unit_test(the_long_wait_for_a_failover_happens_once),
        cmocka_unit_test(a_node_is_steady_once_it_has_served_for_a_while),
        cmocka_unit_test(a_list_without_the_wanted_value_is_service),
        cmocka_unit_test(a_failed_read_counts_for_the_write_that_it_has_replaced),
        cmocka_unit_test(early_successes_are_no_service),
        cmocka_unit_test(a_lucky_series_does_not_hide_a_dead_shard),
        cmocka_unit_test(the_slowest_node_that_is_needed_ends_a_recovery),
    };
    return cmocka_run_group_tests_name("check/effect", tests, NULL, NULL);
}
