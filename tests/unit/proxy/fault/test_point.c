/* Tests faults that begin at a request or a byte, and the log of requests. */
#include "tests/unit/proxy/fault/world.h"

enum { CLIENT, SERVER };

/* Passes data from one end of a connection, as the stream plane does. */
static void say(const struct world *world, struct world_flow *flows, int sender, const char *text)
{
    struct fault_read read = {(const unsigned char *)text, strlen(text), sender == CLIENT};
    for (int i = CLIENT; i <= SERVER; i++)
        fault_pipeline_observe(&flows[i].harness->pipeline, &read);
    harness_push(flows[sender].harness, (uint32_t)read.length, world->now_ns);
}

static struct ruleset_fault at_request(struct ruleset_fault fault, uint32_t request)
{
    fault.point.request = request;
    return fault;
}

static void a_timer_starts_at_the_request_and_survives_other_changes(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_add(world, at_request(fault_of("f", RULESET_TIMEOUT), 2));
    world_fault(world, "f")->timeout.timeout_ns = SECOND;
    world_publish(world);
    struct world_flow *flows = world_connect(world, "n1", "r", 0);
    say(world, flows, SERVER, "hello");
    say(world, flows, CLIENT, "one request ");
    say(world, flows, CLIENT, "in two parts");
    say(world, flows, SERVER, "ok");
    world->now_ns = 10 * SECOND;
    world_publish(world);
    assert_int_equal(fault_pipeline_next_due(&flows->harness->pipeline), FAULT_NEVER);
    say(world, flows, CLIENT, "two");
    world->now_ns += MS;
    world_publish(world);
    assert_int_equal(fault_pipeline_next_due(&flows->harness->pipeline), 11 * SECOND);
    world_free(world);
}

static void an_encrypted_request_is_known_by_the_size_of_its_first_record(void **state)
{
    (void)state;
    const unsigned char one[] = "\27\3\3\0\60abc", same[] = "\27\3\3\0\60xyz",
                        longer[] = "\27\3\3\0\61abc";
    uint32_t fingerprint = fault_request_fingerprint(one, sizeof(one), true);
    assert_int_equal(fault_request_fingerprint(same, sizeof(same), true), fingerprint);
    assert_int_not_equal(fault_request_fingerprint(longer, sizeof(longer), true), fingerprint);
    static const unsigned char first[] = "P\0\0\0\21s9\0select a\0\0\0D\0\0\0\10Ss9",
                               again[] = "P\0\0\0\22s1f\0select a\0\0\0D\0\0\0\11Ss1f",
                               other[] = "P\0\0\0\21s9\0select b\0\0\0D\0\0\0\10Ss9";
    fingerprint = fault_request_fingerprint(first, sizeof(first), true);
    assert_int_equal(fault_request_fingerprint(again, sizeof(again), true), fingerprint);
    assert_int_not_equal(fault_request_fingerprint(other, sizeof(other), true), fingerprint);
}

static void a_request_is_also_known_by_its_size_and_by_a_stored_fingerprint(void **state)
{
    (void)state;
    static const unsigned char parse[] = "P\0\0\0\21s9\0select a";
    const uint32_t fingerprints[] = {fault_request_size_fingerprint(sizeof(parse)),
                                     fault_request_fingerprint(parse, sizeof(parse), false)};
    for (size_t i = 0; i < COUNT_OF(fingerprints); i++) {
        struct world *world = world_create(1);
        world_add(world, at_request(fault_of("f", RULESET_RESET_PEER), 1));
        world_fault(world, "f")->point.from_now = true;
        world_fault(world, "f")->point.fingerprint = fingerprints[i];
        world_publish(world);
        struct world_flow *flow = world_connect(world, "n1", "r", 0);
        say(world, flow, CLIENT, "other");
        harness_run(flow->harness, world->now_ns);
        assert_int_equal(flow->harness->end_count, 0);
        say(world, flow, SERVER, "ok");
        const struct fault_read read = {
            .is_from_client = true, .data = parse, .length = sizeof(parse)};
        fault_pipeline_observe(&flow->harness->pipeline, &read);
        harness_push(flow->harness, sizeof(parse), world->now_ns);
        harness_run(flow->harness, world->now_ns);
        assert_int_equal(flow->harness->end_count, 1);
        world_free(world);
    }
}

static void similar_requests_of_open_and_new_connections_are_counted_together(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_publish(world);
    struct world_flow *older = world_connect(world, "n1", "r", 0);
    world_add(world, at_request(fault_of("f", RULESET_RESET_PEER), 2));
    struct ruleset_point *point = &world_fault(world, "f")->point;
    point->from_now = true;
    point->fingerprint = fault_request_fingerprint((const unsigned char *)"get 1", 5, true);
    world_publish(world);
    struct world_flow *newer = world_connect(world, "n1", "r", 1);
    const char *const requests[] = {"get 7", "put 8", "get 9", "get 10"};
    for (size_t i = 0; i < 4; i++) {
        say(world, i == 2 ? older : newer, CLIENT, requests[i]);
        harness_run(older->harness, world->now_ns);
        assert_int_equal(older->harness->end_count, i >= 2);
        say(world, newer, SERVER, "ok");
    }
    harness_run(newer->harness, world->now_ns);
    assert_int_equal(newer->harness->end_count, 0);
    world_free(world);
}

static void removing_a_fault_before_its_request_ends_no_connection(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_add(world, at_request(fault_of("f", RULESET_TIMEOUT), 2));
    world_publish(world);
    struct world_flow *flows = world_connect(world, "n1", "r", 0);
    say(world, flows, CLIENT, "one");
    ruleset_remove_fault(&world->ruleset, "f");
    world_publish(world);
    assert_int_equal(flows->harness->end_count, 0);
    world_free(world);
}

static void older_data_that_another_fault_has_delayed_passes(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_add(world, latency("slow", "r", SECOND));
    world_add(world, fault_of("f", RULESET_TIMEOUT));
    world_fault(world, "f")->point.at_byte = 4;
    world_publish(world);
    struct world_flow *flows = world_connect(world, "n1", "r", 0);
    assert_int_equal(fault_pipeline_next_chunk(&flows->harness->pipeline, 100), 3);
    say(world, flows, CLIENT, "one");
    assert_int_equal(fault_pipeline_next_chunk(&flows->harness->pipeline, 100), 100);
    say(world, flows, CLIENT, "two");
    harness_run(flows->harness, 2 * SECOND);
    expect_delivered(flows->harness, 0, 0, 2 * SECOND);
    assert_int_equal(flows->harness->records[1].cause, FAULT_CAUSE_DISCARD);
    world_free(world);
}

static void only_the_named_datagram_is_affected(void **state)
{
    (void)state;
    struct world *world = world_create(1);
    world_add(world, at_request(loss("f", RULESET_PROBABILITY_MAX), 3));
    world_publish(world);
    struct harness *harness = world_begin(world, FAULT_DATAGRAM, 0, 8);
    for (size_t i = 0; i < 8; i++) {
        harness_push(harness, 10, world->now_ns);
        assert_int_equal(harness->records[i].cause, i == 2 ? FAULT_CAUSE_LOSS : FAULT_CAUSES);
    }
    world_free(world);
}

static struct fault_packet next_packet;

static bool identify(void *context, const struct fault_unit *unit, struct fault_packet *packet)
{
    (void)context, (void)unit;
    *packet = next_packet;
    return true;
}

static void a_retransmission_with_a_newer_acknowledgement_is_no_request(void **state)
{
    (void)state;
    static struct fault_connections table;
    static const uint32_t start = UINT32_MAX - 15; /* The sequence numbers wrap around. */
    static const struct {
        uint32_t sent, acknowledged;
    } segments[] = {{0, 0}, {10, 1}, {0, 0}, {10, 3}, {20, 5}, {10, 7}, {20, 8}, {30, 9}};
    struct world *world = world_create(1);
    world_add(world, at_request(loss("f", RULESET_PROBABILITY_MAX), 3));
    world_publish(world);
    struct fault_flow link = {
        .medium = FAULT_DATAGRAM, .states = world->states, .connections = &table};
    struct world_flow *flow = world_prepare(world, &link, "n1", "n2", "", RULESET_BOTH, 16);
    flow->harness->pipeline.sink.identify = identify;
    world_apply(world, flow);
    for (size_t i = 0; i < COUNT_OF(segments); i++) {
        next_packet =
            (struct fault_packet){.kind = segments[i].sent ? FAULT_PACKET_DATA : FAULT_PACKET_SYN,
                                  .handshake = start,
                                  .has_data = segments[i].sent > 0,
                                  .data_end = start + 1 + segments[i].sent,
                                  .acknowledged = segments[i].acknowledged};
        harness_push(flow->harness, 50, world->now_ns);
        assert_int_equal(flow->harness->touched[0], i + 1 == COUNT_OF(segments));
    }
    world_free(world);
}

static void the_log_is_bounded_and_starts_afresh(void **state)
{
    (void)state;
    static struct fault_requests log;
    struct world *world = world_create(1);
    world->states->requests = &log;
    for (size_t length = 1; length <= 2; length++) {
        world_add(world, fault_of("f", RULESET_RECORD));
        world_publish(world);
        struct fault_pipeline *pipeline = &world_begin(world, FAULT_STREAM, 0, 1)->pipeline;
        for (int i = 0; i < 2 * (FAULT_REQUESTS_MAX + 5); i++)
            fault_pipeline_observe(
                pipeline, &(struct fault_read){(const unsigned char *)"ab", length, i % 2 == 0});
        world_publish(world);
        assert_int_equal(log.count, FAULT_REQUESTS_MAX + 5);
        assert_int_equal(log.entries[FAULT_REQUESTS_MAX - 1].reply_bytes, length);
        ruleset_remove_fault(&world->ruleset, "f");
        world_publish(world);
    }
    world_free(world);
}

static void contradictory_restrictions_are_refused(void **state)
{
    (void)state;
    static const struct {
        struct ruleset_fault fault;
        const char *place;
    } cases[] = {
        {{.point = {.request = 1, .at_byte = 1}}, "faults[0].request"},
        {{.point.at_byte = 1, .after_ns = 1}, "faults[0].at_byte"},
        {{.point.request = 1, .open_now = true}, "faults[0].request"},
        {{.point.once = true, .after_ns = 1}, "faults[0].once"},
        {{.point.from_now = true}, "faults[0].from_now"},
        {{.point = {.request = 1, .fingerprint = 1}}, "faults[0].fingerprint"},
        {{.connection = 2, .first_connections = 1}, "faults[0].connection"},
        {{.type = RULESET_ACCEPT_DELAY, .point.request = 1}, "faults[0].request"},
        {{.type = RULESET_LOSS, .point.request = 1}, "faults[0].type"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct world *world = world_create(1);
        struct ruleset_fault fault = cases[i].fault;
        struct error error = {0};
        put(fault.name, "f");
        put(fault.route, "r");
        world_add(world, fault);
        assert_int_not_equal(ruleset_check(&world->ruleset, &error), 0);
        assert_string_equal(error.place, cases[i].place);
        world_free(world);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_timer_starts_at_the_request_and_survives_other_changes),
        cmocka_unit_test(an_encrypted_request_is_known_by_the_size_of_its_first_record),
        cmocka_unit_test(a_request_is_also_known_by_its_size_and_by_a_stored_fingerprint),
        cmocka_unit_test(similar_requests_of_open_and_new_connections_are_counted_together),
        cmocka_unit_test(removing_a_fault_before_its_request_ends_no_connection),
        cmocka_unit_test(older_data_that_another_fault_has_delayed_passes),
        cmocka_unit_test(only_the_named_datagram_is_affected),
        cmocka_unit_test(a_retransmission_with_a_newer_acknowledgement_is_no_request),
        cmocka_unit_test(the_log_is_bounded_and_starts_afresh),
        cmocka_unit_test(contradictory_restrictions_are_refused),
    };
    return cmocka_run_group_tests_name("proxy/fault/point", tests, NULL, NULL);
}
