/* Tests the trace fault against a model that replays each delivery opportunity, as mahimahi
 * does. */
#include "tests/unit/proxy/fault/world.h"

#include "proxy/base/random.h"

enum { CARRIES = 1500 };

static struct ruleset_fault trace(const char *table, uint64_t queue_bytes)
{
    struct ruleset_fault fault = fault_of("t", RULESET_TRACE);
    put(fault.trace.table, table);
    fault.trace.queue_bytes = queue_bytes;
    return fault;
}

static void set_table(struct world *world, const char *name, const int32_t *values, size_t count)
{
    int32_t copy[256];
    struct ruleset_table table = {.values = copy, .count = count};
    assert_compare(count, <=, COUNT_OF(copy));
    memcpy(copy, values, count * sizeof(copy[0]));
    put(table.name, name);
    ruleset_set_table(&world->ruleset, &table);
}

/* Returns a world with a trace on n1->n2 that becomes active at 1 s. */
static struct world *world_with_trace(const int32_t *values, size_t count, uint64_t queue_bytes)
{
    struct world *world = world_create(1);
    set_table(world, "t", values, count);
    world_add(world, trace("t", queue_bytes));
    world_publish(world);
    return world;
}

static void each_trace_entry_delivers_1500_bytes(void **state)
{
    (void)state;
    static const int32_t values[] = {0, 10, 10, 30};
    struct world *world = world_with_trace(values, COUNT_OF(values), 0);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 16);
    uint64_t begin_ns = world->now_ns;
    static const struct {
        uint32_t bytes;
        uint64_t ms;
    } cases[] = {
        {1500, 0},  {1500, 10},          /* There are two opportunities at 10 ms. */
        {700, 10},  {800, 10},  {1, 30}, /* The first round ends at 30 ms. */
        {1499, 30}, {3000, 40},          /* The second round begins at 30 ms too. */
        {1501, 60},                      /* This uses the opportunities at 40 and 60 ms. */
        {1499, 60},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        harness_push(harness, cases[i].bytes, begin_ns);
    harness_push_end(harness, begin_ns);
    harness_run(harness, begin_ns + SECOND);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect_delivered(harness, i, i, begin_ns + cases[i].ms * MS);
    expect_delivered(harness, 9, 9, begin_ns + 60 * MS); /* The end uses no capacity. */
    assert_int_equal(harness->touched[0], 9);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), CARRIES);
    world_free(world);
}

static void unused_trace_capacity_does_not_accumulate(void **state)
{
    (void)state;
    static const int32_t values[] = {5, 10};
    struct world *world = world_with_trace(values, COUNT_OF(values), 0);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 16);
    uint64_t begin_ns = world->now_ns;
    static const struct {
        uint64_t at_ns, due_ns;
    } cases[] = {
        {0, 5 * MS},
        {5 * MS, 5 * MS}, /* The same opportunity still has room. */
        {5 * MS + 1, 10 * MS},
        {20 * MS, 20 * MS}, /* the end of the second round */
        {20 * MS + 1, 25 * MS},
        {10 * SECOND + 1, 10 * SECOND + 5 * MS},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        harness_push(harness, 500, begin_ns + cases[i].at_ns);
        if (i == 0)
            harness_run(harness, begin_ns + 5 * MS - 1);
    }
    harness_run(harness, begin_ns + 100 * SECOND);
    for (size_t i = 0; i < COUNT_OF(cases); i++)
        expect_delivered(harness, i, i, begin_ns + cases[i].due_ns);
    world_free(world);
}

/* Returns the time of the opportunity with this number. */
static uint64_t played_ns(const int32_t *values, size_t count, size_t number)
{
    uint64_t round = number / count;
    return (round * (uint64_t)values[count - 1] + (uint64_t)values[number % count]) * MS;
}

/* The model steps through every opportunity, for random tables, sizes and arrival times. */
static void departure_times_match_a_reference_model(void **state)
{
    (void)state;
    enum { UNITS = 200 };
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct random_stream dice = {.key = seed};
        int32_t values[24] = {0};
        size_t count = 1 + random_below(random_next(&dice), COUNT_OF(values));
        for (size_t i = 0; i < count; i++)
            values[i] = (i ? values[i - 1] : 0) + (int32_t)random_below(random_next(&dice), 6);
        values[count - 1] += values[count - 1] == 0;
        struct world *world = world_with_trace(values, count, 0);
        struct harness *harness = world_begin(world, FAULT_STREAM, 0, UNITS);
        uint64_t begin_ns = world->now_ns, at_ns = 0, due_ns[UNITS];
        size_t number = 0;
        uint32_t left = CARRIES;
        for (size_t i = 0; i < UNITS; i++) {
            uint32_t bytes = 1 + (uint32_t)random_below(random_next(&dice), 4000);
            at_ns += random_below(random_next(&dice), 3) * random_below(random_next(&dice), 5 * MS);
            harness_push(harness, bytes, begin_ns + at_ns);
            while (played_ns(values, count, number) < at_ns) {
                number++;
                left = CARRIES;
            }
            while (bytes > left) {
                bytes -= left;
                number++;
                left = CARRIES;
            }
            left -= bytes;
            due_ns[i] = begin_ns + played_ns(values, count, number);
        }
        harness_run(harness, begin_ns + 100 * SECOND);
        for (size_t i = 0; i < UNITS; i++)
            expect_delivered(harness, i, i, due_ns[i]);
        world_free(world);
    }
}

static void a_full_queue_drops_datagrams(void **state)
{
    (void)state;
    static const int32_t values[] = {100};
    for (int i = 0; i < 2; i++) {
        struct world *world = world_with_trace(values, 1, i ? 3000 : 0);
        struct harness *harness = world_begin(world, FAULT_DATAGRAM, 0, 100);
        size_t fit = i ? 2 : 43; /* 43 datagrams fit in 64 KiB. */
        for (size_t k = 0; k < fit + 2; k++)
            harness_push(harness, 1500, world->now_ns);
        assert_int_equal(harness->record_count, 2);
        for (size_t k = 0; k < 2; k++)
            assert_int_equal(harness->records[k].cause, FAULT_CAUSE_QUEUE);
        harness_run(harness, world->now_ns + 5 * SECOND);
        assert_int_equal(harness->record_count, fit + 2);
        world_free(world);
    }
}

static void the_default_queue_holds_the_busiest_second_of_the_trace(void **state)
{
    (void)state;
    enum { BURST = 200 };
    int32_t burst[BURST + 1], wrapping[BURST + 1];
    for (int i = 0; i < BURST; i++) {
        burst[i] = 5000 + i;
        wrapping[i] = i < BURST / 2 ? i : 9900; /* The busiest second spans two rounds. */
    }
    burst[BURST] = 9000;
    wrapping[BURST] = 10000;
    static const int32_t fast[] = {1}, uneven[] = {0, 300};
    const struct {
        const int32_t *values;
        size_t count, fit;
    } cases[] = {{burst, BURST + 1, BURST},
                 {wrapping, BURST + 1, BURST + 1},
                 {fast, 1, 1000},
                 {uneven, 2, 43}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct world *world = world_with_trace(cases[i].values, cases[i].count, 0);
        struct harness *harness = world_begin(world, FAULT_DATAGRAM, 0, 1100);
        world->now_ns += MS / 2; /* No opportunity is at this time. */
        for (size_t k = 0; k < cases[i].fit + 1; k++)
            harness_push(harness, 1500, world->now_ns);
        assert_int_equal(harness->record_count, 1);
        assert_int_equal(harness->records[0].cause, FAULT_CAUSE_QUEUE);
        harness_run(harness, world->now_ns + 100 * SECOND);
        world_free(world);
    }
}

static void a_full_queue_applies_backpressure_to_a_stream(void **state)
{
    (void)state;
    static const int32_t values[] = {10};
    struct world *world = world_with_trace(values, 1, 3000);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 8);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(fault_pipeline_is_full(&harness->pipeline), i == 2);
        harness_push(harness, 1500, world->now_ns);
    }
    harness_run(harness, world->now_ns + 20 * MS);
    assert_false(fault_pipeline_is_full(&harness->pipeline));
    assert_int_equal(harness->record_count, 2);
    world_free(world);
}

static void queue_packets_replaces_the_default_byte_limit(void **state)
{
    (void)state;
    static const int32_t values[] = {1000};
    struct world *world = world_create(1);
    struct ruleset_fault fault = trace("t", 0);
    fault.trace.queue_packets = 60; /* At 1500 bytes each, this exceeds 64 KiB. */
    set_table(world, "t", values, 1);
    world_add(world, fault);
    world_publish(world);
    struct harness *harness = world_begin(world, FAULT_DATAGRAM, 0, 100);
    for (int i = 0; i < 62; i++)
        harness_push(harness, 1500, world->now_ns);
    assert_int_equal(harness->record_count, 2);
    assert_int_equal(harness->records[0].id, 60);
    assert_int_equal(harness->records[1].cause, FAULT_CAUSE_QUEUE);
    harness_run(harness, world->now_ns + SECOND); /* One datagram leaves. */
    harness_push(harness, 1, world->now_ns + SECOND);
    harness_push(harness, 1, world->now_ns + SECOND);
    assert_int_equal(harness->record_count, 4);
    assert_int_equal(harness->records[3].id, 63);
    assert_int_equal(harness->records[3].cause, FAULT_CAUSE_QUEUE);
    harness_run(harness, world->now_ns + 1000 * SECOND);
    world_free(world);
}

/* A fast link is therefore read in large chunks, and a slow one 1500 bytes at a time. */
static void the_chunk_size_covers_simultaneous_opportunities(void **state)
{
    (void)state;
    static const int32_t values[] = {5, 9, 9, 9, 12};
    struct world *world = world_with_trace(values, COUNT_OF(values), 0);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 8);
    static const struct {
        uint32_t push, chunk;
    } steps[] = {{1500, 4500}, {1000, 3500}, {3500, 1500}, {1499, 1500}, {1, 1500}, {1500, 4500}};
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 1 << 16), 1500);
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        harness_push(harness, steps[i].push, world->now_ns);
        assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 1 << 16), steps[i].chunk);
    }
    harness_run(harness, world->now_ns + SECOND);
    expect_delivered(harness, 1, 1, world->now_ns + 9 * MS);
    expect_delivered(harness, 2, 2, world->now_ns + 9 * MS);
    expect_delivered(harness, 4, 4, world->now_ns + 12 * MS);
    world_free(world);
}

/* Held units are rescheduled too. A new plan with the same values changes nothing. */
static void changing_the_table_restarts_the_trace(void **state)
{
    (void)state;
    static const int32_t slow[] = {0, 1000}, fast[] = {2};
    struct world *world = world_with_trace(slow, COUNT_OF(slow), 0);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 16);
    uint64_t begin_ns = world->now_ns;
    for (int i = 0; i < 5; i++)
        harness_push(harness, 1500, begin_ns);
    expect_delivered(harness, 0, 0, begin_ns);
    world->now_ns += 100 * MS;
    world_add(world, latency("other", "n2->n1", MS));
    set_table(world, "unused", fast, 1);
    set_table(world, "t", slow, COUNT_OF(slow));
    world_publish(world);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), begin_ns + SECOND);
    set_table(world, "t", fast, 1);
    world_publish(world);
    harness_push(harness, 1500, world->now_ns);
    harness_run(harness, begin_ns + 50 * SECOND);
    for (uint32_t i = 1; i < 6; i++)
        expect_delivered(harness, i, i, begin_ns + 100 * MS + i * 2 * MS);
    world_free(world);
}

static void after_ns_delays_the_start_of_the_trace(void **state)
{
    (void)state;
    static const int32_t values[] = {7};
    struct world *world = world_create(1);
    set_table(world, "t", values, 1);
    struct ruleset_fault fault = trace("t", 0);
    fault.after_ns = 10 * MS;
    world_add(world, fault);
    world_publish(world);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 4);
    harness_push(harness, 1500, world->now_ns + 9 * MS);
    harness_push(harness, 1500, world->now_ns + 11 * MS);
    harness_run(harness, world->now_ns + SECOND);
    expect_delivered(harness, 0, 0, world->now_ns + 9 * MS);
    expect_delivered(harness, 1, 1, world->now_ns + 17 * MS);
    world_free(world);
}

static void a_plan_owns_its_tables_and_detects_changed_values(void **state)
{
    (void)state;
    static const int32_t values[] = {3, 4};
    struct world *world = world_with_trace(values, COUNT_OF(values), 0);
    struct fault_entry entries[FAULT_CHAIN_MAX];
    uint16_t n1 = fault_plan_node_slot(world->plan, "n1");
    uint16_t n2 = fault_plan_node_slot(world->plan, "n2");
    ruleset_remove_table(&world->ruleset, "t");
    assert_int_equal(fault_plan_chain(world->plan, n1, n2, FAULT_NO_ROUTE, RULESET_BOTH, entries),
                     1);
    assert_memory_equal(entries[0].table->values, values, sizeof(values));
    assert_int_equal(entries[0].table_edition, 1);
    set_table(world, "t", values, COUNT_OF(values));
    set_table(world, "before", values, 1);
    world_publish(world);
    fault_plan_chain(world->plan, n1, n2, FAULT_NO_ROUTE, RULESET_BOTH, entries);
    assert_int_equal(entries[0].table_edition, 1);
    set_table(world, "t", values, 1);
    world_publish(world);
    fault_plan_chain(world->plan, n1, n2, FAULT_NO_ROUTE, RULESET_BOTH, entries);
    assert_int_equal(entries[0].table_edition, 3);
    world_free(world);
}

static void the_longest_trace_does_not_overflow(void **state)
{
    (void)state;
    static const int32_t values[] = {INT32_MAX};
    struct world *world = world_with_trace(values, 1, 0);
    struct harness *harness = world_begin(world, FAULT_STREAM, 0, 8);
    for (int i = 0; i < 8; i++)
        harness_push(harness, UINT32_MAX, world->now_ns);
    harness_run(harness, FAULT_NEVER - 1);
    for (uint32_t i = 0; i < 8; i++)
        assert_int_equal(harness->records[i].id, i);
    expect_delivered(harness, 7, 7, FAULT_NEVER - 1);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_trace_entry_delivers_1500_bytes),
        cmocka_unit_test(unused_trace_capacity_does_not_accumulate),
        cmocka_unit_test(departure_times_match_a_reference_model),
        cmocka_unit_test(a_full_queue_drops_datagrams),
        cmocka_unit_test(the_default_queue_holds_the_busiest_second_of_the_trace),
        cmocka_unit_test(a_full_queue_applies_backpressure_to_a_stream),
        cmocka_unit_test(queue_packets_replaces_the_default_byte_limit),
        cmocka_unit_test(the_chunk_size_covers_simultaneous_opportunities),
        cmocka_unit_test(changing_the_table_restarts_the_trace),
        cmocka_unit_test(after_ns_delays_the_start_of_the_trace),
        cmocka_unit_test(a_plan_owns_its_tables_and_detects_changed_values),
        cmocka_unit_test(the_longest_trace_does_not_overflow),
    };
    return cmocka_run_group_tests_name("proxy/fault/stage/trace", tests, NULL, NULL);
}
