/* Tests the exact timing of the pipeline in virtual time. */
#include "tests/unit/proxy/fault/harness.h"

static void an_empty_pipeline_delivers_data_immediately(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 4);
    harness_push(harness, 10, 5);
    expect_delivered(harness, 0, 0, 5);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), FAULT_NEVER);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 0);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), 65536);
    harness_run(harness, 100);
    fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
    assert_int_equal(harness->record_count, 1);
    harness_free(harness);
}

static void the_touched_callback_is_optional(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 4);
    struct ruleset_fault fault = latency("l", "n1->n2", 5);
    harness->pipeline.sink.touched = NULL;
    harness_apply(harness, &fault, 1, 0);
    harness_push(harness, 1, 0);
    harness_run(harness, 5);
    expect_delivered(harness, 0, 0, 5);
    harness_free(harness);
}

static void latency_delays_each_unit_from_its_arrival(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault fault = latency("l", "n1->n2", 80 * MS);
    harness_apply(harness, &fault, 1, 0);
    for (uint64_t i = 0; i < 4; i++)
        harness_push(harness, 1000, i * MS);
    assert_int_equal(harness->record_count, 0);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 4000);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), 80 * MS);
    harness_run(harness, 80 * MS - 1);
    assert_int_equal(harness->record_count, 0);
    harness_run(harness, 80 * MS);
    assert_int_equal(harness->record_count, 1);
    expect_delivered(harness, 0, 0, 80 * MS);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), 81 * MS);
    harness_run(harness, 83 * MS);
    for (uint32_t i = 0; i < 4; i++)
        expect_delivered(harness, i, i, 80 * MS + i * MS);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 0);
    assert_int_equal(harness->touched[0], 4);
    harness_free(harness);
}

static void zero_latency_is_not_counted_as_an_effect(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 2);
    struct ruleset_fault fault = latency("l", "n1->n2", 0);
    harness_apply(harness, &fault, 1, 0);
    harness_push(harness, 1, 3);
    expect_delivered(harness, 0, 0, 3);
    assert_int_equal(harness->touched[0], 0);
    harness_free(harness);
}

static void a_rate_limit_spaces_chunks_by_their_size(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault fault = rate("r", 1000000, 0, 0); /* a byte per microsecond */
    harness_apply(harness, &fault, 1, 0);
    for (int i = 0; i < 3; i++)
        harness_push(harness, 100, 7);
    harness_run(harness, SECOND);
    for (uint32_t i = 0; i < 3; i++)
        expect_delivered(harness, i, i, 7 + (i + 1) * 100 * US);
    harness_push(harness, 100, 2 * SECOND); /* Without a burst, idle time earns no tokens. */
    harness_run(harness, 3 * SECOND);
    expect_delivered(harness, 3, 3, 2 * SECOND + 100 * US);
    assert_int_equal(harness->touched[0], 4);
    harness_free(harness);
}

static void rounding_errors_do_not_accumulate_in_a_rate_limit(void **state)
{
    (void)state;
    enum { UNITS = 30000 };
    struct harness *harness = harness_create(FAULT_STREAM, 0, UNITS);
    struct ruleset_fault fault = rate("r", 7000003, 0, 0);
    harness_apply(harness, &fault, 1, 0);
    for (int i = 0; i < UNITS; i++)
        harness_push(harness, 13, 11);
    harness_run(harness, SECOND);
    assert_int_equal(harness->record_count, UNITS);
    for (uint64_t i = 0; i < UNITS; i++) {
        uint64_t exact = ((i + 1) * 13 * SECOND + 7000003 - 1) / 7000003; /* rounded up */
        expect_delivered(harness, i, i, 11 + exact);
    }
    harness_free(harness);
}

static void a_burst_passes_and_refills_at_the_rate(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 16);
    struct ruleset_fault fault = rate("r", 1000000, 300, 0);
    harness_apply(harness, &fault, 1, 0);
    for (int i = 0; i < 5; i++)
        harness_push(harness, 100, 0);
    /* Three units use the full bucket, and two wait for tokens. */
    assert_int_equal(harness->record_count, 3);
    assert_int_equal(harness->touched[0], 2);
    harness_run(harness, SECOND);
    for (uint32_t i = 0; i < 5; i++)
        expect_delivered(harness, i, i, i < 3 ? 0 : (i - 2) * 100 * US);
    /* The bucket is empty at 200 us, and has 150 tokens at 350 us. One unit passes, and the next
     * waits 50 us. */
    struct harness *again = harness_create(FAULT_STREAM, 0, 16);
    harness_apply(again, &fault, 1, 0);
    for (int i = 0; i < 5; i++)
        harness_push(again, 100, 0);
    harness_push(again, 100, 350 * US);
    harness_push(again, 100, 350 * US);
    harness_run(again, SECOND);
    expect_delivered(again, 5, 5, 350 * US);
    expect_delivered(again, 6, 6, 400 * US);
    /* A long pause refills the bucket to only 300 tokens. */
    for (int i = 0; i < 4; i++)
        harness_push(again, 100, 5 * SECOND);
    harness_run(again, 6 * SECOND);
    expect_delivered(again, 9, 9, 5 * SECOND);
    expect_delivered(again, 10, 10, 5 * SECOND + 100 * US);
    /* A unit larger than the burst waits for the missing tokens. */
    harness_push(again, 400, 10 * SECOND);
    harness_run(again, 11 * SECOND);
    expect_delivered(again, 11, 11, 10 * SECOND + 100 * US);
    harness_free(harness);
    harness_free(again);
}

static void a_full_queue_drops_datagrams_at_its_tail(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 16);
    struct ruleset_fault fault = rate("r", 1000000, 0, 250);
    harness_apply(harness, &fault, 1, 0);
    for (int i = 0; i < 4; i++)
        harness_push(harness, 100, 0);
    assert_int_equal(harness->record_count, 2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(harness->records[i].id, i + 2);
        assert_int_equal(harness->records[i].cause, FAULT_CAUSE_QUEUE);
        assert_int_equal(harness->records[i].fault_slot, 0);
        assert_int_equal(harness->records[i].at_ns, 0);
    }
    assert_int_equal(harness->touched[0], 4);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 200);
    harness_push(harness, 100, 100 * US); /* The first unit leaves at this moment. */
    expect_delivered(harness, 2, 0, 100 * US);
    harness_run(harness, SECOND);
    expect_delivered(harness, 3, 1, 200 * US);
    expect_delivered(harness, 4, 4, 300 * US);
    harness_push(harness, 1000, SECOND); /* An empty queue accepts a unit of any size. */
    harness_push(harness, 1, SECOND);
    assert_int_equal(harness->records[5].id, 6);
    assert_int_equal(harness->records[5].cause, FAULT_CAUSE_QUEUE);
    harness_run(harness, 2 * SECOND);
    expect_delivered(harness, 6, 5, SECOND + MS);
    harness_free(harness);
}

static void the_default_queue_holds_one_second_of_data_and_at_least_64_kib(void **state)
{
    (void)state;
    static const struct {
        uint64_t rate;
        uint32_t bytes, held;
    } cases[] = {{1000, 1024, 64}, {100000, 1000, 100}, {65536, 1024, 64}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 200);
        struct ruleset_fault fault = rate("r", cases[i].rate, 0, 0);
        harness_apply(harness, &fault, 1, 0);
        for (int k = 0; k < 150; k++)
            harness_push(harness, cases[i].bytes, 0);
        assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline),
                         cases[i].held * cases[i].bytes);
        assert_int_equal(harness->record_count, 150 - cases[i].held);
        fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
        harness_free(harness);
    }
}

static void the_default_queue_is_capped_at_one_gibibyte(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 4);
    struct ruleset_fault fault = rate("r", RULESET_RATE_MAX, 0, 0);
    harness_apply(harness, &fault, 1, 0);
    for (int i = 0; i < 3; i++)
        harness_push(harness, (uint32_t)(RULESET_QUEUE_MAX / 2), 0);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), RULESET_QUEUE_MAX);
    assert_int_equal(harness->record_count, 1);
    assert_int_equal(harness->records[0].cause, FAULT_CAUSE_QUEUE);
    fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
    harness_free(harness);
}

static void streams_are_never_dropped(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 1000);
    struct ruleset_fault faults[] = {loss("x", 1000000000), rate("r", 1000000, 0, 100)};
    harness_apply(harness, faults, 2, 0);
    for (int i = 0; i < 1000; i++)
        harness_push_segments(harness, 100, 44, 0);
    harness_run(harness, SECOND);
    assert_int_equal(harness->record_count, 1000);
    for (uint32_t i = 0; i < 1000; i++)
        expect_delivered(harness, i, i, (i + 1) * 100 * US);
    assert_int_equal(harness->touched[0], 0);
    assert_int_equal(harness->touched[1], 1000);
    harness_free(harness);
}

static void full_loss_drops_every_datagram_and_zero_loss_drops_none(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 200);
    struct ruleset_fault faults[] = {loss("x", 0), loss("y", 1000000000)};
    harness_apply(harness, faults, 1, 0);
    for (int i = 0; i < 100; i++)
        harness_push_segments(harness, 1, 1 + (uint32_t)i, 1);
    for (uint32_t i = 0; i < 100; i++)
        expect_delivered(harness, i, i, 1);
    harness_apply(harness, faults, 2, 2);
    for (int i = 0; i < 100; i++)
        harness_push_segments(harness, 1, 1 + (uint32_t)i, 3);
    for (size_t i = 100; i < 200; i++) {
        assert_int_equal(harness->records[i].cause, FAULT_CAUSE_LOSS);
        assert_int_equal(harness->records[i].fault_slot, 1);
    }
    assert_int_equal(harness->touched[0], 0);
    assert_int_equal(harness->touched[1], 100);
    harness_free(harness);
}

/* Both orders give the same times here, because latency preserves the gaps of 100 us. */
static void latency_and_rate_delays_add_up_in_either_order(void **state)
{
    (void)state;
    struct ruleset_fault delay = latency("l", "n1->n2", 10 * MS);
    struct ruleset_fault slow = rate("r", 1000000, 0, 0);
    struct ruleset_fault orders[2][2] = {{delay, slow}, {slow, delay}};
    for (size_t order = 0; order < 2; order++) {
        struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
        harness_apply(harness, orders[order], 2, 0);
        for (int i = 0; i < 5; i++)
            harness_push(harness, 100, 0);
        while (fault_pipeline_next_due(&harness->pipeline) != FAULT_NEVER)
            harness_run(harness, fault_pipeline_next_due(&harness->pipeline));
        assert_int_equal(harness->record_count, 5);
        for (uint32_t i = 0; i < 5; i++)
            expect_delivered(harness, i, i, 10 * MS + (i + 1) * 100 * US);
        assert_int_equal(harness->touched[0], 5);
        assert_int_equal(harness->touched[1], 5);
        harness_free(harness);
    }
}

static void late_timers_change_neither_logical_times_nor_drops(void **state)
{
    (void)state;
    struct ruleset_fault faults[] = {jitter("a", 3 * MS, MS, RULESET_NORMAL),
                                     rate("r", 1000000, 150, 1200), latency("l", "n1->n2", MS),
                                     rate("s", 900000, 0, 700)};
    enum { UNITS = 400 };
    struct harness *punctual = harness_create(FAULT_DATAGRAM, 3, UNITS);
    struct harness *late = harness_create(FAULT_DATAGRAM, 3, UNITS);
    harness_apply(punctual, faults, COUNT_OF(faults), 0);
    harness_apply(late, faults, COUNT_OF(faults), 0);
    for (uint64_t i = 0; i < UNITS; i++) {
        uint64_t now = i * 100 * US;
        while (fault_pipeline_next_due(&punctual->pipeline) <= now)
            harness_run(punctual, fault_pipeline_next_due(&punctual->pipeline));
        harness_push(punctual, 60 + (uint32_t)(i * 7 % 90), now);
        harness_push(late, 60 + (uint32_t)(i * 7 % 90), now);
    }
    while (fault_pipeline_next_due(&punctual->pipeline) != FAULT_NEVER)
        harness_run(punctual, fault_pipeline_next_due(&punctual->pipeline));
    harness_run(late, 100 * SECOND);
    assert_int_equal(punctual->record_count, UNITS);
    assert_int_equal(late->record_count, UNITS);
    uint64_t dropped = 0, times[2][UNITS] = {{0}};
    enum fault_cause causes[2][UNITS];
    for (size_t i = 0; i < UNITS; i++) {
        const struct record *records[] = {&punctual->records[i], &late->records[i]};
        for (size_t k = 0; k < 2; k++) {
            times[k][records[k]->id] = records[k]->at_ns;
            causes[k][records[k]->id] = records[k]->cause;
        }
        dropped += records[0]->cause != FAULT_CAUSES;
    }
    assert_memory_equal(times[0], times[1], sizeof(times[0]));
    assert_memory_equal(causes[0], causes[1], sizeof(causes[0]));
    assert_compare(dropped, >, 10);
    assert_compare(dropped, <, UNITS / 2);
    assert_memory_equal(punctual->touched, late->touched, sizeof(late->touched));
    harness_free(punctual);
    harness_free(late);
}

static void a_changed_latency_applies_only_to_new_chunks(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault before = latency("l", "n1->n2", 10 * MS);
    struct ruleset_fault after = latency("l", "n1->n2", 2 * MS);
    harness_apply(harness, &before, 1, 0);
    harness_push(harness, 1, 0);
    harness_push(harness, 1, 5 * MS);
    harness_apply(harness, &after, 1, 6 * MS);
    memset(&before, 0xee, sizeof(before)); /* The old plan may be freed now. */
    harness_push(harness, 1, 7 * MS);      /* It is due at 9 ms, but must not overtake. */
    harness_push(harness, 1, 14 * MS);
    harness_run(harness, SECOND);
    expect_delivered(harness, 0, 0, 10 * MS);
    expect_delivered(harness, 1, 1, 15 * MS);
    expect_delivered(harness, 2, 2, 15 * MS);
    expect_delivered(harness, 3, 3, 16 * MS);
    harness_free(harness);
}

static void a_changed_rate_applies_to_queued_chunks(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault slow = rate("r", 1000, 0, 0), fast = rate("r", 1000000, 0, 0);
    harness_apply(harness, &slow, 1, 0);
    for (int i = 0; i < 3; i++)
        harness_push(harness, 1000, 0);
    /* At 0.5 s, 500 bytes of the first unit remain. */
    harness_apply(harness, &fast, 1, SECOND / 2);
    harness_push(harness, 1000, SECOND / 2);
    harness_run(harness, SECOND);
    expect_delivered(harness, 0, 0, SECOND / 2 + 500 * US);
    expect_delivered(harness, 1, 1, SECOND / 2 + 1500 * US);
    expect_delivered(harness, 2, 2, SECOND / 2 + 2500 * US);
    expect_delivered(harness, 3, 3, SECOND / 2 + 3500 * US);
    /* Lowering the rate also applies to a queued unit. */
    harness_push(harness, 1000, 2 * SECOND);
    harness_apply(harness, &slow, 1, 2 * SECOND);
    harness_run(harness, 10 * SECOND);
    expect_delivered(harness, 4, 4, 3 * SECOND);
    harness_free(harness);
}

static void changing_the_burst_keeps_existing_tokens(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 16);
    struct ruleset_fault large = rate("r", 1000000, 1000, 0), small = rate("r", 1000000, 300, 0);
    harness_apply(harness, &large, 1, 0);
    harness_push(harness, 500, 0);
    harness_apply(harness, &small, 1, 0); /* Only 300 of the 500 tokens fit. */
    harness_push(harness, 300, 0);
    harness_push(harness, 100, 0);
    harness_apply(harness, &large, 1, 0); /* A larger bucket adds no tokens. */
    harness_push(harness, 50, 0);
    harness_run(harness, SECOND);
    expect_delivered(harness, 0, 0, 0);
    expect_delivered(harness, 1, 1, 0);
    expect_delivered(harness, 2, 2, 100 * US);
    expect_delivered(harness, 3, 3, 150 * US);
    harness_free(harness);
}

static void a_huge_change_of_rate_keeps_order(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 64);
    struct ruleset_fault fast = rate("r", RULESET_RATE_MAX, 0, 0), slow = rate("r", 1, 7, 0);
    for (uint64_t round = 0; round < 8; round++) {
        harness_apply(harness, round % 2 ? &slow : &fast, 1, round);
        for (int i = 0; i < 4; i++)
            harness_push(harness, 1 + (uint32_t)i * 1000, round);
    }
    harness_run(harness, FAULT_NEVER - 1);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 0);
    assert_int_equal(harness->record_count, 32);
    for (size_t i = 1; i < 32; i++) {
        assert_compare(harness->records[i].id, >, harness->records[i - 1].id);
        assert_compare(harness->records[i].at_ns, >=, harness->records[i - 1].at_ns);
    }
    harness_free(harness);
}

static void due_times_saturate_instead_of_overflowing(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 16);
    struct ruleset_fault faults[] = {latency("l", "n1->n2", RULESET_DELAY_NS_MAX),
                                     rate("r", 1, 0, 0)};
    harness_apply(harness, faults, 2, FAULT_NEVER - 2);
    for (int i = 0; i < 8; i++)
        harness_push(harness, UINT32_MAX, FAULT_NEVER - 2);
    harness_run(harness, FAULT_NEVER - 1);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 0);
    for (uint32_t i = 0; i < 8; i++)
        expect_delivered(harness, i, i, FAULT_NEVER - 1);
    harness_free(harness);
}

/* Applies a chain in which faults[i] has the slot slots[i]. */
static void apply_slots(struct harness *harness, const struct ruleset_fault *const *faults,
                        const uint16_t *slots, size_t count, uint64_t now_ns)
{
    struct fault_entry entries[FAULT_CHAIN_MAX];
    for (size_t i = 0; i < count; i++)
        entries[i] = (struct fault_entry){
            .spec = faults[i], .key = slots[i], .slot = slots[i], .generation = 1};
    fault_pipeline_apply(&harness->pipeline, entries, count, now_ns);
}

static void a_removed_stage_flushes_into_the_next(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault a = latency("a", "n1->n2", 100 * MS), b = latency("b", "n1->n2", 10 * MS),
                         c = latency("c", "n1->n2", MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&a, &b, &c}, (uint16_t[]){1, 2, 3}, 3, 0);
    harness_push(harness, 1, 0);
    harness_push(harness, 1, 5 * MS);
    harness_run(harness, 100 * MS); /* Unit 0 is now in stage b, and due at 110 ms. */
    harness_push(harness, 1, 101 * MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&c}, (uint16_t[]){3}, 1, 103 * MS);
    memset(&a, 0xee, sizeof(a));
    memset(&b, 0xee, sizeof(b));
    assert_int_equal(harness->record_count, 0);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 3);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), 104 * MS);
    harness_run(harness, 104 * MS);
    for (uint32_t i = 0; i < 3; i++)
        expect_delivered(harness, i, i, 104 * MS);
    assert_int_equal(harness->touched[1], 3);
    assert_int_equal(harness->touched[2], 1); /* Units from a bypass b, which was also removed. */
    assert_int_equal(harness->touched[3], 3);
    harness_free(harness);
}

static void removing_all_faults_delivers_held_chunks_in_order(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault faults[] = {latency("a", "n1->n2", 10 * MS), rate("r", 100, 0, 0)};
    harness_apply(harness, faults, 2, 0);
    for (uint64_t i = 0; i < 5; i++)
        harness_push(harness, 100, i * 3 * MS);
    harness_run(harness, 12 * MS);
    harness_apply(harness, NULL, 0, 15 * MS);
    assert_int_equal(harness->record_count, 5);
    for (uint32_t i = 0; i < 5; i++)
        expect_delivered(harness, i, i, 15 * MS);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), FAULT_NEVER);
    harness_free(harness);
}

static void overdue_chunks_leave_before_a_plan_change(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault fault = latency("a", "n1->n2", 10 * MS);
    harness_apply(harness, &fault, 1, 0);
    harness_push(harness, 1, 0);
    /* The timer is late, but the logical time is 10 ms. */
    harness_apply(harness, NULL, 0, 20 * MS);
    expect_delivered(harness, 0, 0, 10 * MS);
    harness_free(harness);
}

static void a_reassigned_slot_gets_a_new_stage(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault fault = latency("a", "n1->n2", 10 * MS);
    struct fault_entry entry = {.spec = &fault, .key = 1, .slot = 4, .generation = 1};
    fault_pipeline_apply(&harness->pipeline, &entry, 1, 0);
    harness_push(harness, 1, 0);
    assert_int_equal(harness->pipeline.stages[0].sequence, 1);
    entry.generation = 2;
    fault_pipeline_apply(&harness->pipeline, &entry, 1, MS);
    expect_delivered(harness, 0, 0, MS);
    assert_int_equal(harness->pipeline.stages[0].sequence, 0);
    harness_free(harness);
}

static void new_stages_do_not_disturb_old_ones(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 8);
    struct ruleset_fault a = latency("a", "n1->n2", 10 * MS), b = latency("b", "n1->n2", MS),
                         c = latency("c", "n1->n2", 2 * MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&a}, (uint16_t[]){1}, 1, 0);
    harness_push(harness, 1, 0);
    apply_slots(harness, (const struct ruleset_fault *[]){&b, &a, &c}, (uint16_t[]){2, 1, 3}, 3,
                MS);
    harness_push(harness, 1, MS);
    harness_run(harness, SECOND);
    expect_delivered(harness, 0, 0, 12 * MS); /* It finishes stage a, and then passes through c. */
    expect_delivered(harness, 1, 1, 14 * MS);
    assert_int_equal(harness->pipeline.stages[1].sequence, 2);
    harness_free(harness);
}

static void stages_that_swap_keep_order_and_sequence(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 16);
    struct ruleset_fault a = latency("a", "n1->n2", 10 * MS), b = latency("b", "n1->n2", 5 * MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&a, &b}, (uint16_t[]){1, 2}, 2, 0);
    for (uint64_t i = 0; i < 8; i++)
        harness_push(harness, 1, i * 2 * MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&b, &a}, (uint16_t[]){2, 1}, 2, 14 * MS);
    for (uint64_t i = 8; i < 16; i++)
        harness_push(harness, 1, i * 2 * MS);
    assert_int_equal(harness->pipeline.stages[0].fault_slot, 2);
    assert_int_equal(harness->pipeline.stages[0].sequence, 16);
    assert_int_equal(harness->pipeline.stages[1].fault_slot, 1);
    assert_compare(harness->pipeline.stages[1].sequence, >=, 8);
    harness_run(harness, SECOND);
    assert_int_equal(harness->record_count, 16);
    for (uint32_t i = 0; i < 16; i++)
        assert_int_equal(harness->records[i].id, i);
    expect_delivered(harness, 15, 15, 45 * MS);
    harness_free(harness);
}

static void a_flushed_stage_forgets_its_last_due_time(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 4);
    struct ruleset_fault slow = latency("a", "n1->n2", SECOND), a = latency("a", "n1->n2", MS),
                         b = latency("b", "n1->n2", 5 * MS);
    apply_slots(harness, (const struct ruleset_fault *[]){&slow, &b}, (uint16_t[]){1, 2}, 2, 0);
    harness_push(harness, 1, 0);
    apply_slots(harness, (const struct ruleset_fault *[]){&b, &a}, (uint16_t[]){2, 1}, 2, MS);
    harness_push(harness, 1, 2 * MS);
    harness_run(harness, SECOND);
    expect_delivered(harness, 0, 0, 7 * MS); /* It is released at 1 ms, and passes b and then a. */
    expect_delivered(harness, 1, 1, 8 * MS);
    harness_free(harness);
}

static void clear_drops_all_held_datagrams_in_order(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 8);
    struct ruleset_fault faults[] = {latency("a", "n1->n2", 10 * MS), rate("r", 1000, 0, 0)};
    harness_apply(harness, faults, 2, 0);
    for (uint64_t i = 0; i < 4; i++)
        harness_push(harness, 100, i * 5 * MS);
    harness_run(harness, 16 * MS);
    uint64_t touched = harness->touched[0] + harness->touched[1];
    fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
    assert_int_equal(harness->record_count, 4);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(harness->records[i].id, i);
        assert_int_equal(harness->records[i].cause, FAULT_CAUSE_CUT);
        assert_int_equal(harness->records[i].fault_slot, i < 2);
    }
    assert_int_equal(harness->touched[0] + harness->touched[1], touched);
    assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), 0);
    assert_int_equal(fault_pipeline_next_due(&harness->pipeline), FAULT_NEVER);
    harness_push(harness, 1, 20 * MS); /* The stages remain after a clear. */
    assert_int_equal(harness->record_count, 4);
    fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
    harness_free(harness);
}

static void clear_at_first_delivery(void *context, struct fault_unit *unit)
{
    struct harness *harness = context;
    harness_record(harness, unit, FAULT_CAUSES, UINT16_MAX);
    fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
}

/* A relay clears its pipeline when its peer has closed. The test's deliver callback may be called
 * from run, push or apply. */
static void clear_may_be_called_from_deliver(void **state)
{
    (void)state;
    struct ruleset_fault faults[] = {latency("a", "n1->n2", 10 * MS), latency("b", "n1->n2", MS)};
    for (int way = 0; way < 3; way++) {
        struct harness *harness = harness_create(FAULT_DATAGRAM, 0, 8);
        harness->pipeline.sink.deliver = clear_at_first_delivery;
        harness_apply(harness, faults, 2, 0);
        for (uint64_t i = 0; i < 5; i++)
            harness_push(harness, 10, i);
        harness_run(harness, 10 * MS + 1); /* Stage b holds two units, and a holds three. */
        assert_int_equal(harness->record_count, 0);
        if (way == 0)
            harness_run(harness, SECOND);
        else if (way == 1)
            harness_push(harness, 10, SECOND);
        else
            harness_apply(harness, NULL, 0, 10 * MS + 2);
        assert_int_equal(harness->record_count, 5);
        expect_delivered(harness, 0, 0, way == 2 ? 10 * MS + 2 : 11 * MS);
        for (uint32_t i = 1; i < 5; i++)
            assert_int_equal(harness->records[i].cause, FAULT_CAUSE_CUT);
        assert_int_equal(fault_pipeline_held_bytes(&harness->pipeline), way == 1 ? 10 : 0);
        fault_pipeline_clear(&harness->pipeline, FAULT_CAUSE_CUT);
        harness_free(harness);
    }
}

static void a_chunk_holds_10_ms_of_data_at_the_lowest_rate(void **state)
{
    (void)state;
    struct harness *harness = harness_create(FAULT_STREAM, 0, 2);
    struct ruleset_fault faults[] = {rate("r", 1000000, 0, 0), latency("l", "n1->n2", MS),
                                     rate("s", 250000, 0, 0)};
    harness_apply(harness, faults, 3, 0);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), 2500);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 1000), 1000);
    harness_apply(harness, faults, 2, 0);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), 10000);
    faults[0].rate.bytes_per_s = 5;
    harness_apply(harness, faults, 1, 0);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), 1);
    harness_apply(harness, &faults[1], 1, 0);
    assert_int_equal(fault_pipeline_next_chunk(&harness->pipeline, 65536), 65536);
    harness_free(harness);
}

static void drop_causes_have_names(void **state)
{
    (void)state;
    assert_string_equal(fault_cause_name(FAULT_CAUSE_CUT), "cut");
    assert_string_equal(fault_cause_name(FAULT_CAUSE_LOSS), "loss");
    assert_string_equal(fault_cause_name(FAULT_CAUSE_QUEUE), "queue");
    assert_string_equal(fault_cause_name(FAULT_CAUSES), "unknown");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_empty_pipeline_delivers_data_immediately),
        cmocka_unit_test(the_touched_callback_is_optional),
        cmocka_unit_test(latency_delays_each_unit_from_its_arrival),
        cmocka_unit_test(zero_latency_is_not_counted_as_an_effect),
        cmocka_unit_test(a_rate_limit_spaces_chunks_by_their_size),
        cmocka_unit_test(rounding_errors_do_not_accumulate_in_a_rate_limit),
        cmocka_unit_test(a_burst_passes_and_refills_at_the_rate),
        cmocka_unit_test(a_full_queue_drops_datagrams_at_its_tail),
        cmocka_unit_test(the_default_queue_holds_one_second_of_data_and_at_least_64_kib),
        cmocka_unit_test(the_default_queue_is_capped_at_one_gibibyte),
        cmocka_unit_test(streams_are_never_dropped),
        cmocka_unit_test(full_loss_drops_every_datagram_and_zero_loss_drops_none),
        cmocka_unit_test(latency_and_rate_delays_add_up_in_either_order),
        cmocka_unit_test(late_timers_change_neither_logical_times_nor_drops),
        cmocka_unit_test(a_changed_latency_applies_only_to_new_chunks),
        cmocka_unit_test(a_changed_rate_applies_to_queued_chunks),
        cmocka_unit_test(changing_the_burst_keeps_existing_tokens),
        cmocka_unit_test(a_huge_change_of_rate_keeps_order),
        cmocka_unit_test(due_times_saturate_instead_of_overflowing),
        cmocka_unit_test(a_removed_stage_flushes_into_the_next),
        cmocka_unit_test(removing_all_faults_delivers_held_chunks_in_order),
        cmocka_unit_test(overdue_chunks_leave_before_a_plan_change),
        cmocka_unit_test(a_reassigned_slot_gets_a_new_stage),
        cmocka_unit_test(new_stages_do_not_disturb_old_ones),
        cmocka_unit_test(stages_that_swap_keep_order_and_sequence),
        cmocka_unit_test(a_flushed_stage_forgets_its_last_due_time),
        cmocka_unit_test(clear_drops_all_held_datagrams_in_order),
        cmocka_unit_test(clear_may_be_called_from_deliver),
        cmocka_unit_test(a_chunk_holds_10_ms_of_data_at_the_lowest_rate),
        cmocka_unit_test(drop_causes_have_names),
    };
    return cmocka_run_group_tests_name("proxy/fault/pipeline", tests, NULL, NULL);
}
