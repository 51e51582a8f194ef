#include "tests/unit/proxy/stream/rig.h"

static void a_cut_stalls_a_stream_and_a_heal_resumes_it(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    uint64_t seed = 3;
    rig_open(&rig, 8, 64 << 20);
    rig_pair(&rig, &client, &server);
    struct rig_stream up = {.id = 1, .total = 8 << 20, .from = client, .to = server};
    up.write_max = up.read_max = 100000;
    while (up.received < 1 << 20) {
        rig_stream_step(&up, &seed, true);
        rig_turn(&rig);
    }
    rig_cut(&rig, "p", true, true);
    /* Data that severd wrote before the cut may still arrive. */
    uint64_t at_cut = up.sent, before;
    do {
        before = up.received;
        rig_stream_step(&up, &seed, true);
        rig_turn(&rig);
    } while (up.received != before);
    assert_compare(up.received, <=, at_cut);
    uint64_t frozen = up.received;
    for (int i = 0; i < 50; i++) {
        rig_stream_step(&up, &seed, true);
        rig_turn(&rig);
        assert_int_equal(up.received, frozen);
    }
    struct fault_link_counters *link = rig_link(&rig, "a", "b");
    rig_turn(&rig);
    /* Undelivered data waits in severd, in its receive buffer, or at the sender. */
    assert_compare(fault_counter_get(&link->held_bytes), >, 0);
    assert_compare(fault_counter_get(&link->held_bytes), <=, up.sent - frozen);
    assert_int_equal(fault_counter_get(&link->held_connections), 1);
    assert_int_equal(fault_counter_get(&link->bytes), frozen);
    rig_heal(&rig, "p");
    while (!up.finished) {
        rig_stream_step(&up, &seed, true);
        rig_turn(&rig);
    }
    assert_int_equal(fault_counter_get(&link->bytes), up.total);
    rig_close_ends(&rig, client, server);
}

static void held_bytes_are_counted_exactly(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    char buffer[64];
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &client, &server);
    rig_turn_for(&rig, 2 * NS_PER_MS);
    rig_cut(&rig, "p", true, false);
    struct fault_link_counters *link = rig_link(&rig, "a", "b");
    assert_int_equal(fault_counter_get(&link->held_bytes), 0);
    assert_int_equal(send(client, "hello", 5, 0), 5);
    await(&rig, fault_counter_get(&link->held_bytes) == 5);
    assert_int_equal(send(client, "world!", 6, 0), 6);
    await(&rig, fault_counter_get(&link->held_bytes) == 11);
    /* The other direction is open. */
    assert_int_equal(send(server, "back", 4, 0), 4);
    await(&rig, rig_has_bytes(client, 4));
    assert_true(rig_is_silent(server));
    assert_int_equal(fault_counter_get(&rig_link(&rig, "b", "a")->held_bytes), 0);
    rig_heal(&rig, "p");
    await(&rig, rig_has_bytes(server, 11));
    assert_int_equal(recv(server, buffer, sizeof(buffer), 0), 11);
    assert_memory_equal(buffer, "helloworld!", 11);
    assert_int_equal(fault_counter_get(&link->held_bytes), 11);
    rig_close_ends(&rig, client, server);
}

static void a_link_stays_cut_until_all_its_partitions_heal(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &client, &server);
    rig_turn_for(&rig, 2 * NS_PER_MS);
    rig_cut(&rig, "p", true, false);
    rig_cut(&rig, "q", true, true);
    assert_int_equal(send(client, "x", 1, 0), 1);
    rig_heal(&rig, "p");
    rig_turn_for(&rig, 10 * NS_PER_MS);
    assert_true(rig_is_silent(server));
    assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->held_connections), 1);
    rig_heal(&rig, "q");
    await(&rig, rig_has_bytes(server, 1));
    rig_close_ends(&rig, client, server);
}

static void a_new_connection_waits_for_the_heal(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct rig rig;
        int server;
        char buffer[8];
        rig_open(&rig, 8, 8 << 20);
        rig_cut(&rig, "p", i == 0, i == 1);
        int client = rig_connect(&rig);
        assert_int_equal(send(client, "hi", 2, 0), 2);
        shutdown(client, SHUT_WR);
        await(&rig, stream_plane_open(rig.plane) == 1);
        rig_turn_for(&rig, 20 * NS_PER_MS);
        assert_false(rig_try_accept(&rig, &server));
        struct fault_link_counters *link =
            i == 0 ? rig_link(&rig, "a", "b") : rig_link(&rig, "b", "a");
        assert_int_equal(fault_counter_get(&link->held_connections), 1);
        assert_int_equal(fault_counter_get(&link->held_bytes), i == 0 ? 2 : 0);
        rig_heal(&rig, "p");
        await(&rig, rig_try_accept(&rig, &server));
        await(&rig, rig_has_bytes(server, 2));
        assert_int_equal(recv(server, buffer, 2, 0), 2);
        await(&rig, recv(server, buffer, 1, MSG_DONTWAIT) == 0);
        rig_close_ends(&rig, client, server);
    }
}

static void a_held_client_that_resets_is_never_connected_upstream(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    rig_open(&rig, 8, 8 << 20);
    rig_cut(&rig, "p", true, true);
    int client = rig_connect(&rig);
    await(&rig, stream_plane_open(rig.plane) == 1);
    socket_close_reset(client);
    await(&rig, stream_plane_open(rig.plane) == 0);
    rig_heal(&rig, "p");
    rig_turn_for(&rig, 10 * NS_PER_MS);
    assert_false(rig_try_accept(&rig, &server));
    rig_close(&rig);
}

static void a_cut_holds_back_fin_and_rst(void **state)
{
    (void)state;
    for (int reset = 0; reset < 2; reset++) {
        struct rig rig;
        int client, server;
        char byte;
        rig_open(&rig, 8, 8 << 20);
        rig_pair(&rig, &client, &server);
        rig_turn_for(&rig, 2 * NS_PER_MS);
        rig_cut(&rig, "p", true, true);
        if (reset)
            socket_close_reset(client);
        else
            shutdown(client, SHUT_WR);
        rig_turn_for(&rig, 20 * NS_PER_MS);
        assert_true(rig_is_silent(server));
        rig_heal(&rig, "p");
        if (reset)
            await(&rig, rig_has_reset(server));
        else
            await(&rig, recv(server, &byte, 1, MSG_DONTWAIT) == 0);
        close(server);
        if (!reset)
            close(client);
        await(&rig, stream_plane_open(rig.plane) == 0);
        rig_close(&rig);
    }
}

static void a_cut_holds_back_delayed_chunks(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    char buffer[8];
    rig_open(&rig, 8, 8 << 20);
    rig_latency(&rig, "slow", 300 * NS_PER_MS);
    rig_pair(&rig, &client, &server);
    rig_turn_for(&rig, 2 * NS_PER_MS);
    assert_int_equal(send(client, "abc", 3, 0), 3);
    /* The wait ends in the iteration that reads the chunk, so even a slow machine cannot deliver it
     * before the cut. */
    await(&rig, fault_counter_get(&rig_route(&rig)->received[0]) == 3);
    rig_cut(&rig, "p", true, false);
    assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->held_bytes), 3);
    shutdown(client, SHUT_WR);
    rig_turn_for(&rig, 330 * NS_PER_MS);
    assert_true(rig_is_silent(server));
    rig_heal(&rig, "p");
    await(&rig, rig_has_bytes(server, 3));
    assert_int_equal(recv(server, buffer, sizeof(buffer), 0), 3);
    assert_memory_equal(buffer, "abc", 3);
    await(&rig, recv(server, buffer, 1, MSG_DONTWAIT) == 0);
    rig_close_ends(&rig, client, server);
}

/* Pending data, FIN or RST on a cut link must not keep waking the loop. */
static void the_event_loop_does_not_spin_during_a_cut(void **state)
{
    (void)state;
    struct rig rig;
    int clients[3], servers[3];
    rig_open(&rig, 8, 8 << 20);
    for (int i = 0; i < 3; i++)
        rig_pair(&rig, &clients[i], &servers[i]);
    rig_turn_for(&rig, 2 * NS_PER_MS);
    rig_cut(&rig, "p", true, true);
    assert_int_equal(send(clients[0], "x", 1, 0), 1);
    shutdown(clients[1], SHUT_WR);
    shutdown(servers[1], SHUT_WR);
    socket_close_reset(clients[2]);
    rig_turn_for(&rig, 10 * NS_PER_MS);
    unsigned turns = 0;
    uint64_t end_ns = monotonic_now_ns() + 50 * NS_PER_MS;
    for (; monotonic_now_ns() < end_ns; turns++)
        assert_int_equal(loop_turn(rig.loop, end_ns), 0);
    assert_compare(turns, <, 5);
    for (int i = 0; i < 3; i++) {
        if (i != 2)
            close(clients[i]);
        close(servers[i]);
    }
    rig_close(&rig);
}

static void the_source_node_is_identified_by_its_address(void **state)
{
    (void)state;
    struct rig rig;
    struct address c_address;
    rig_open(&rig, 8, 8 << 20);
    struct route_source sources[1] = {0};
    assert_int_equal(address_parse_host("127.77.0.3", &sources[0].host, NULL), 0);
    c_address = sources[0].host;
    rig_add_node(&rig, "c", "127.77.0.3");
    rig.ruleset.routes[0].from[0] = '\0';
    rig.spec.from_peer = true;
    rig.spec.serial = 2;
    rig_apply(&rig);
    sources[0].node = fault_plan_node_slot(rig.plan, "c");
    rig.table.sources = sources;
    rig.table.source_count = 1;
    rig.table.sources_serial = 2;
    rig_apply(&rig);
    int server, client = socket_connect(&rig.route_address, &c_address, NULL);
    assert_compare(client, >=, 0);
    await(&rig, rig_try_accept(&rig, &server));
    await(&rig, fault_counter_get(&rig_link(&rig, "c", "b")->connections) == 1);
    struct ruleset_partition partition = {.name = "p"};
    ruleset_partition_add_link(&partition, "c", "b");
    ruleset_add_partition(&rig.ruleset, &partition);
    ruleset_partition_free(&partition);
    rig_apply(&rig);
    assert_int_equal(send(client, "x", 1, 0), 1);
    /* The cut does not affect a client that is not a node. */
    int other_server, other = rig_connect(&rig);
    await(&rig, rig_try_accept(&rig, &other_server));
    assert_int_equal(send(other, "x", 1, 0), 1);
    await(&rig, rig_has_bytes(other_server, 1));
    assert_true(rig_is_silent(server));
    rig_heal(&rig, "p");
    await(&rig, rig_has_bytes(server, 1));
    close(client);
    close(server);
    rig_close_ends(&rig, other, other_server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_stalls_a_stream_and_a_heal_resumes_it),
        cmocka_unit_test(held_bytes_are_counted_exactly),
        cmocka_unit_test(a_link_stays_cut_until_all_its_partitions_heal),
        cmocka_unit_test(a_new_connection_waits_for_the_heal),
        cmocka_unit_test(a_held_client_that_resets_is_never_connected_upstream),
        cmocka_unit_test(a_cut_holds_back_fin_and_rst),
        cmocka_unit_test(a_cut_holds_back_delayed_chunks),
        cmocka_unit_test(the_event_loop_does_not_spin_during_a_cut),
        cmocka_unit_test(the_source_node_is_identified_by_its_address),
    };
    return cmocka_run_group_tests_name("proxy/stream cut", tests, NULL, NULL);
}
