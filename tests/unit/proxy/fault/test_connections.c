/* Tests the connection table for links that carry packets. */
#include "tests/lib/test.h"

#include <stdlib.h>

#include "proxy/fault/connections.h"

enum { ENTRIES = FAULT_CONNECTION_SETS * FAULT_CONNECTION_WAYS, UNKNOWN = -1 };

static struct fault_connections *table;
static struct fault_state fault;

static int set_up(void **state)
{
    (void)state;
    atomic_store(&fault.connections, 0);
    table = calloc(1, sizeof(*table));
    return table ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    free(table);
    return 0;
}

/* Returns the number of the packet's connection. */
static int64_t track(enum fault_packet_kind kind, uint64_t connection, uint32_t handshake,
                     uint64_t now_ns)
{
    const struct fault_packet packet = {
        .kind = kind, .connection = connection, .handshake = handshake};
    struct fault_connection *found = fault_connections_track(table, 1, &packet, now_ns);
    uint32_t number;
    if (!found)
        return UNKNOWN;
    assert_true(fault_connection_number(found, &fault, &number));
    return number;
}

static void only_a_new_handshake_begins_a_connection(void **state)
{
    (void)state;
    assert_int_equal(track(FAULT_PACKET_DATA, 7, 0, 1), UNKNOWN);
    assert_int_equal(track(FAULT_PACKET_SYN, 7, 100, 2), 0);
    assert_int_equal(track(FAULT_PACKET_SYN, 7, 100, 3), 0);
    assert_int_equal(track(FAULT_PACKET_SYN, 8, 100, 4), 1);
    assert_int_equal(track(FAULT_PACKET_FIN, 7, 0, 2 * FAULT_SESSION_IDLE_NS), 0);
    assert_int_equal(track(FAULT_PACKET_ACK, 7, 0, 2 * FAULT_SESSION_IDLE_NS), 0);
    assert_int_equal(track(FAULT_PACKET_SYN, 7, 200, 2 * FAULT_SESSION_IDLE_NS), 2);
}

static void a_session_ends_when_it_is_idle(void **state)
{
    (void)state;
    for (uint64_t i = 1; i < 4; i++)
        assert_int_equal(track(FAULT_PACKET_SESSION, 7, 0, i * FAULT_SESSION_IDLE_NS), 0);
    assert_int_equal(track(FAULT_PACKET_SESSION, 7, 0, 4 * FAULT_SESSION_IDLE_NS + 1), 1);
}

static void closed_connections_are_evicted_before_idle_ones(void **state)
{
    (void)state;
    assert_int_equal(track(FAULT_PACKET_SYN, 0, 0, 1), 0);
    for (uint64_t i = 1; i < 3 * ENTRIES; i++) {
        assert_int_equal(track(FAULT_PACKET_SYN, i, 0, 1 + i), i);
        track(FAULT_PACKET_FIN, i, 0, 1 + i);
        track(FAULT_PACKET_ACK, i, 0, 1 + i);
    }
    assert_int_equal(track(FAULT_PACKET_DATA, 0, 0, 1), 0);
    for (uint64_t i = 3 * ENTRIES; i < 7 * ENTRIES; i++)
        assert_int_equal(track(FAULT_PACKET_SYN, i, 0, 1 + i), i);
    assert_int_equal(track(FAULT_PACKET_DATA, 0, 0, 1), UNKNOWN);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_a_new_handshake_begins_a_connection),
        TEST(a_session_ends_when_it_is_idle),
        TEST(closed_connections_are_evicted_before_idle_ones),
    };
    return cmocka_run_group_tests_name("proxy/fault/connections", tests, NULL, NULL);
}
