/* Tests idle_timeout and open_now in virtual time, on streams and on a link that carries
 * packets. */
#include "tests/unit/proxy/fault/world.h"

static struct fault_connections *table;
static struct fault_packet next_packet;

static bool identify(void *context, const struct fault_unit *unit, struct fault_packet *packet)
{
    (void)context, (void)unit;
    *packet = next_packet;
    return true;
}

static int set_up(void **state)
{
    table = calloc(1, sizeof(*table));
    *state = world_create(1);
    return table ? 0 : -1;
}

static int tear_down(void **state)
{
    world_free(*state);
    free(table);
    return 0;
}

static struct harness *open_link(struct world *world, const char *from, const char *to)
{
    struct fault_flow description = world_describe_flow(world, FAULT_DATAGRAM, 0);
    description.connections = table;
    struct world_flow *flow = world_prepare(world, &description, from, to, "", RULESET_BOTH, 64);
    flow->harness->pipeline.sink.identify = identify;
    world_apply(world, flow);
    return flow->harness;
}

/* Sends a packet of a connection, and returns whether it is delivered as it is. */
static bool passes(struct harness *link, uint64_t connection, enum fault_packet_kind kind,
                   uint64_t now_ns)
{
    next_packet.connection = connection;
    next_packet.kind = kind;
    harness_push(link, 100, now_ns);
    next_packet = (struct fault_packet){0};
    return link->records[link->record_count - 1].cause == FAULT_CAUSES &&
           !link->units[link->unit_count - 1].unit.resets;
}

/* Sets a timeout of 8 s, at the time 1 s. */
static void set_timeout(struct world *world, bool reset)
{
    struct ruleset_fault fault = fault_of("nat", RULESET_IDLE_TIMEOUT);
    fault.both_ways = true;
    set_parameter(&fault, "timeout", 8 * SECOND);
    set_parameter(&fault, "reset", reset);
    world_add(world, fault);
    world_publish(world);
}

static void a_connection_expires_exactly_at_the_timeout(void **state)
{
    struct harness *up = open_link(*state, "n1", "n2"), *down = open_link(*state, "n2", "n1");
    set_timeout(*state, false);
    assert_true(passes(up, 1, FAULT_PACKET_SYN, 2 * SECOND));
    assert_true(passes(up, 2, FAULT_PACKET_SYN, 2 * SECOND));
    assert_true(passes(down, 1, FAULT_PACKET_ACK, 10 * SECOND - 1)); /* a keep-alive */
    assert_false(passes(up, 2, FAULT_PACKET_DATA, 10 * SECOND));
    assert_int_equal(up->records[2].cause, FAULT_CAUSE_CUT);
    assert_false(passes(down, 2, FAULT_PACKET_ACK, 10 * SECOND));
    assert_true(passes(up, 1, FAULT_PACKET_FIN, 18 * SECOND - 2));
    assert_true(passes(down, 1, FAULT_PACKET_ACK, 18 * SECOND));
    assert_true(passes(up, 3, FAULT_PACKET_SESSION, 30 * SECOND));
    assert_int_equal(up->touched[0] + down->touched[0], 2);
}

static void only_a_new_handshake_revives_a_connection(void **state)
{
    struct harness *link = open_link(*state, "n1", "n2");
    set_timeout(*state, false);
    assert_false(passes(link, 1, FAULT_PACKET_DATA, 20 * SECOND));
    set_parameter(world_fault(*state, "nat"), "timeout", 100 * SECOND);
    world_publish(*state);
    assert_false(passes(link, 1, FAULT_PACKET_DATA, 21 * SECOND));
    next_packet.handshake = 7;
    assert_true(passes(link, 1, FAULT_PACKET_SYN, 22 * SECOND));
    assert_true(passes(link, 1, FAULT_PACKET_DATA, 23 * SECOND));
}

static void idle_time_of_existing_connections_starts_when_the_fault_is_set(void **state)
{
    struct harness *link = open_link(*state, "n1", "n2");
    set_timeout(*state, true);
    assert_true(passes(link, 1, FAULT_PACKET_DATA, 9 * SECOND - 1));
    assert_false(passes(link, 2, FAULT_PACKET_DATA, 9 * SECOND));
    assert_true(link->units[1].unit.resets);
    assert_true(passes(link, 2, FAULT_PACKET_RST, 9 * SECOND));
    assert_true(passes(link, 1, FAULT_PACKET_DATA, 16 * SECOND));
}

static void a_stream_is_polled_for_traffic_until_its_idle_timeout(void **state)
{
    struct harness *stream = world_begin(*state, FAULT_STREAM, 0, 1);
    struct fault_pipeline *pipeline = &stream->pipeline;
    uint64_t next_ns = FAULT_NEVER, due_ns = 11 * SECOND;
    set_timeout(*state, false);
    assert_false(fault_pipeline_is_needed(pipeline));
    assert_false(fault_pipeline_check_idle(pipeline, 0, 9 * SECOND - 1, &next_ns));
    assert_int_equal(next_ns, 9 * SECOND);
    next_ns = FAULT_NEVER;
    assert_false(fault_pipeline_check_idle(pipeline, 3 * SECOND, 9 * SECOND, &next_ns));
    assert_int_equal(next_ns, 10 * SECOND);
    next_ns = FAULT_NEVER;
    assert_true(fault_pipeline_check_idle(pipeline, 3 * SECOND, due_ns, &next_ns));
    assert_true(fault_pipeline_check_idle(pipeline, due_ns, due_ns, &next_ns));
    assert_int_equal(next_ns, FAULT_NEVER);
    assert_int_equal(stream->touched[0], 1);
    assert_int_equal(stream->end_count, 0);
}

static void open_now_spares_later_connections(void **state)
{
    struct world *world = *state;
    struct harness *older = world_begin(world, FAULT_STREAM, 0, 1);
    struct harness *link = open_link(world, "n1", "n2");
    struct ruleset_fault fault = loss("dead", RULESET_PROBABILITY_MAX);
    fault.open_now = true;
    world_add(world, fault);
    world_publish(world);
    struct harness *later = world_begin(world, FAULT_STREAM, 1, 1);
    assert_true(world_is_hit(older, "dead"));
    assert_false(world_is_hit(later, "dead"));
    assert_false(passes(link, 1, FAULT_PACKET_DATA, SECOND));
    assert_true(passes(link, 2, FAULT_PACKET_SYN, SECOND));
    assert_true(passes(link, 2, FAULT_PACKET_DATA, SECOND));
    assert_true(passes(link, 3, FAULT_PACKET_SESSION, SECOND));
    next_packet.refuses = true;
    assert_true(passes(link, 4, FAULT_PACKET_RST, SECOND));
    assert_false(passes(link, 1, FAULT_PACKET_RST, SECOND));
    /* Setting open_now again selects the connections that are open at that later moment. */
    for (int open_now = 0; open_now < 2; open_now++) {
        world_fault(world, "dead")->open_now = open_now;
        world_publish(world);
    }
    assert_true(world_is_hit(later, "dead"));
    assert_false(passes(link, 2, FAULT_PACKET_DATA, SECOND));
    world_fault(world, "dead")->first_connections = 1;
    struct error error = {0};
    assert_compare(ruleset_check(&world->ruleset, &error), <, 0);
    assert_string_equal(error.place, "faults[0].open_now");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_connection_expires_exactly_at_the_timeout),
        TEST(only_a_new_handshake_revives_a_connection),
        TEST(idle_time_of_existing_connections_starts_when_the_fault_is_set),
        TEST(a_stream_is_polled_for_traffic_until_its_idle_timeout),
        TEST(open_now_spares_later_connections),
    };
    return cmocka_run_group_tests_name("proxy/fault/stage/idle_timeout", tests, NULL, NULL);
}
