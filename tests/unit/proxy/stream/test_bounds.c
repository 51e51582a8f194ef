#include "tests/unit/proxy/stream/rig.h"

static void a_full_connection_table_pauses_accepting(void **state)
{
    (void)state;
    struct rig rig;
    int clients[3], servers[3];
    rig_open(&rig, 2, 8 << 20);
    rig_pair(&rig, &clients[0], &servers[0]);
    rig_pair(&rig, &clients[1], &servers[1]);
    clients[2] = rig_connect(&rig);
    assert_int_equal(send(clients[2], "x", 1, 0), 1); /* It waits in the kernel's backlog. */
    rig_turn_for(&rig, 20 * NS_PER_MS);
    assert_false(rig_try_accept(&rig, &servers[2]));
    assert_int_equal(stream_plane_open(rig.plane), 2);
    /* The other connections still work, and the loop does not spin. */
    assert_int_equal(send(clients[0], "y", 1, 0), 1);
    await(&rig, rig_has_bytes(servers[0], 1));
    unsigned turns = 0;
    uint64_t end_ns = monotonic_now_ns() + 30 * NS_PER_MS;
    for (; monotonic_now_ns() < end_ns; turns++)
        assert_int_equal(loop_turn(rig.loop, end_ns), 0);
    assert_compare(turns, <, 5);
    socket_close_reset(clients[1]);
    await(&rig, rig_try_accept(&rig, &servers[2]));
    await(&rig, rig_has_bytes(servers[2], 1));
    assert_int_equal(stream_plane_total(rig.plane), 3);
    close(clients[0]);
    close(clients[2]);
    for (int i = 0; i < 3; i++)
        close(servers[i]);
    rig_close(&rig);
}

static bool step_all(struct rig *rig, struct rig_stream *streams, int count, uint64_t *seed)
{
    uint64_t before = 0, after = 0;
    for (int i = 0; i < count; i++) {
        before += streams[i].sent + streams[i].received + streams[i].finished;
        rig_stream_step(&streams[i], seed, true);
        after += streams[i].sent + streams[i].received + streams[i].finished;
    }
    assert_int_equal(loop_turn(rig->loop, monotonic_now_ns() + NS_PER_MS / 5), 0);
    return before != after;
}

/* Far more is sent into a long delay than the pool can hold. The senders must block, and no data
 * may be lost. */
static void an_exhausted_pool_applies_backpressure(void **state)
{
    (void)state;
    enum { PAIRS = 12, POOL = 6 << 20 };
    struct rig rig;
    int clients[PAIRS], servers[PAIRS];
    struct rig_stream up[PAIRS];
    uint64_t seed = 5, used_max = 0;
    rig_open(&rig, PAIRS, POOL);
    rig_latency(&rig, "slow", 3600 * NS_PER_S);
    for (int i = 0; i < PAIRS; i++) {
        rig_pair(&rig, &clients[i], &servers[i]);
        up[i] = (struct rig_stream){.id = (uint64_t)i,
                                    .total = 2 << 20,
                                    .from = clients[i],
                                    .to = servers[i],
                                    .write_max = 200000,
                                    .read_max = 200000};
    }
    uint64_t deadline_ns = monotonic_now_ns() + 3 * RIG_TIMEOUT_NS;
    for (int quiet = 0; quiet < 30;) {
        quiet = step_all(&rig, up, PAIRS, &seed) ? 0 : quiet + 1;
        assert_compare(pool_used_bytes(rig.pool), <=, POOL);
        assert_compare(monotonic_now_ns(), <, deadline_ns);
    }
    assert_compare(pool_used_bytes(rig.pool), >, POOL / 3); /* The limit was really reached. */
    rig_remove_fault(&rig, "slow");
    rig_latency(&rig, "short", NS_PER_MS);
    for (int finished = 0; finished < PAIRS;) {
        step_all(&rig, up, PAIRS, &seed);
        finished = 0;
        for (int i = 0; i < PAIRS; i++)
            finished += up[i].finished;
        if (pool_used_bytes(rig.pool) > used_max)
            used_max = pool_used_bytes(rig.pool);
        assert_compare(monotonic_now_ns(), <, deadline_ns);
    }
    assert_compare(used_max, <=, POOL);
    for (int i = 0; i < PAIRS; i++) {
        close(clients[i]);
        close(servers[i]);
    }
    rig_close(&rig);
}

static void peers_that_never_read_do_not_block_other_connections(void **state)
{
    (void)state;
    enum { STUCK = 60 };
    struct rig rig;
    int clients[STUCK], servers[STUCK], client, server;
    static char bytes[1 << 20];
    rig_open(&rig, STUCK + 1, 5 << 20);
    for (int i = 0; i < STUCK; i++)
        rig_pair(&rig, &clients[i], &servers[i]);
    uint64_t sent = 1, quiet = 0;
    while (quiet < 20) { /* Send until every client is blocked. */
        uint64_t before = sent;
        for (int i = 0; i < STUCK; i++) {
            ssize_t done = send(clients[i], bytes, sizeof(bytes), MSG_DONTWAIT | MSG_NOSIGNAL);
            sent += done > 0 ? (uint64_t)done : 0;
        }
        quiet = sent == before ? quiet + 1 : 0;
        rig_turn(&rig);
    }
    rig_pair(&rig, &client, &server);
    struct rig_stream up = {.id = 77, .total = 8 << 20, .from = client, .to = server};
    up.write_max = up.read_max = 250000;
    uint64_t seed = 6, begin_ns = monotonic_now_ns();
    while (!up.finished) {
        rig_stream_step(&up, &seed, true);
        assert_int_equal(loop_turn(rig.loop, monotonic_now_ns() + NS_PER_MS / 5), 0);
        assert_compare(monotonic_now_ns() - begin_ns, <, RIG_TIMEOUT_NS);
    }
    for (int i = 0; i < STUCK; i++) {
        close(clients[i]);
        close(servers[i]);
    }
    rig_close_ends(&rig, client, server);
}

/* Checks that a flow relays all data while the pool is empty, if it has no fault or its fault
 * spares it. */
static void bytes_cross_without_memory(bool spared)
{
    struct rig rig;
    int client, server;
    void *blocks[1024];
    size_t count = 0;
    uint64_t seed = 7;
    rig_open(&rig, 2, 5 << 20);
    struct ruleset_fault fault = rig_fault("spares", RULESET_LATENCY);
    fault.latency.delay_ns = 3600 * NS_PER_S;
    fault.spared_ppb = RULESET_PROBABILITY_MAX;
    if (spared)
        rig_set_fault(&rig, &fault);
    rig_pair(&rig, &client, &server);
    while (count < 1024 && (blocks[count] = pool_take(rig.pool, POOL_BLOCK_MAX)))
        count++;
    struct rig_stream up = {.id = 8, .total = 6 << 20, .from = client, .to = server};
    up.write_max = 250000;
    up.read_max = 40000;
    uint64_t begin_ns = monotonic_now_ns();
    while (!up.finished) {
        rig_stream_step(&up, &seed, true);
        assert_int_equal(loop_turn(rig.loop, monotonic_now_ns() + NS_PER_MS / 5), 0);
        assert_compare(monotonic_now_ns() - begin_ns, <, RIG_TIMEOUT_NS);
    }
    while (count > 0)
        pool_give(rig.pool, blocks[--count]);
    rig_close_ends(&rig, client, server);
}

static void flows_without_faults_relay_with_an_empty_pool(void **state)
{
    (void)state;
    bytes_cross_without_memory(false);
    bytes_cross_without_memory(true);
}

static void a_low_rate_does_not_exhaust_the_pool(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    static char bytes[1 << 20];
    rig_open(&rig, 2, 64 << 20);
    rig_rate(&rig, "narrow", 100); /* At this rate each chunk has one byte. */
    rig_pair(&rig, &client, &server);
    for (int i = 0; i < 300; i++) {
        ssize_t done = send(client, bytes, sizeof(bytes), MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)done; /* A partial or failed send is fine. */
        rig_turn(&rig);
    }
    assert_compare(pool_used_bytes(rig.pool), <=, 8 << 20);
    rig_close_ends(&rig, client, server);
}

/* Sends until every client is blocked. */
static void fill_all(struct rig *rig, const int *clients, int count)
{
    static char bytes[1 << 20];
    for (int quiet = 0; quiet < 20;) {
        ssize_t most = 0;
        for (int i = 0; i < count; i++) {
            ssize_t done = send(clients[i], bytes, sizeof(bytes), MSG_DONTWAIT | MSG_NOSIGNAL);
            most = done > most ? done : most;
        }
        quiet = most > 0 ? 0 : quiet + 1;
        rig_turn(rig);
    }
}

/* The kernel may hold data back for a while, and short reads leave blocks partly empty. A lower
 * bound is therefore awaited, and applies to the pool's blocks rather than to their bytes. */
static void fill_pool(struct rig *rig, const int *clients, int count, uint64_t least_bytes)
{
    uint64_t deadline_ns = monotonic_now_ns() + 3 * RIG_TIMEOUT_NS;
    do {
        assert_compare(monotonic_now_ns(), <, deadline_ns);
        fill_all(rig, clients, count);
    } while (pool_used_bytes(rig->pool) < least_bytes);
}

/* One flow gets half of the pool. Several flows share the rest, and leave as much free as each of
 * them holds. */
static void flows_share_the_pool_by_a_dynamic_threshold(void **state)
{
    (void)state;
    enum { POOL = 64 << 20, PAIRS = 7, SLACK = 2 << 20 };
    struct rig rig;
    int clients[PAIRS], servers[PAIRS];
    rig_open(&rig, PAIRS, POOL);
    rig_latency(&rig, "slow", 3600 * NS_PER_S);
    for (int i = 0; i < PAIRS; i++)
        rig_pair(&rig, &clients[i], &servers[i]);
    fill_pool(&rig, clients, 1, POOL / 2 - SLACK);
    assert_in_range(rig_held(&rig, 0), POOL / 2 - 2 * SLACK, POOL / 2);
    uint64_t left = POOL / 2 / PAIRS; /* the share of each later flow */
    fill_pool(&rig, clients, PAIRS, POOL - left - SLACK);
    assert_in_range(rig_held(&rig, 0), POOL - left - 4 * SLACK, POOL - left + SLACK);
    for (int i = 0; i < PAIRS; i++) {
        close(clients[i]);
        close(servers[i]);
    }
    rig_close(&rig);
}

/* The sender gets backpressure however large the pool is, and a new queue size takes effect at
 * once. */
static void a_rate_fault_buffers_only_its_queue_size(void **state)
{
    (void)state;
    enum { CHUNK = 65536 };
    struct rig rig;
    int client, server;
    rig_open(&rig, 2, 64 << 20);
    struct ruleset_fault fault = rig_fault("narrow", RULESET_RATE);
    rig_set_fault(&rig, &fault); /* The rate is 0, and the default queue is 64 KiB. */
    rig_pair(&rig, &client, &server);
    fill_all(&rig, &client, 1);
    assert_in_range(rig_held(&rig, 0), 65536, 65536 + CHUNK);
    fault.rate.queue_bytes = 1000000;
    rig_set_fault(&rig, &fault);
    fill_all(&rig, &client, 1);
    assert_in_range(rig_held(&rig, 0), 1000000, 1000000 + CHUNK);
    /* A link trace also has a queue. This trace has one delivery opportunity per hour. */
    int32_t hour_ms = 3600000;
    struct ruleset_table table = {.name = "hourly", .values = &hour_ms, .count = 1};
    ruleset_set_table(&rig.ruleset, &table);
    fault.type = RULESET_TRACE;
    fault.trace = (__typeof__(fault.trace)){.table = "hourly", .queue_bytes = 200000};
    rig_set_fault(&rig, &fault);
    fill_all(&rig, &client, 1);
    assert_in_range(rig_held(&rig, 0), 200000, 1000000 + 2 * CHUNK);
    int other, other_server;
    rig_pair(&rig, &other, &other_server);
    uint64_t before = rig_held(&rig, 0);
    fill_all(&rig, &other, 1);
    assert_in_range(rig_held(&rig, 0) - before, 200000, 200000 + CHUNK);
    close(other);
    close(other_server);
    rig_close_ends(&rig, client, server);
}

static void a_removed_route_resets_its_connections(void **state)
{
    (void)state;
    struct rig rig;
    int client, server, again, server_again;
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &client, &server);
    rig_turn_for(&rig, 2 * NS_PER_MS);
    rig.table.route_count = 0;
    rig_apply(&rig);
    await(&rig, rig_has_reset(client));
    await(&rig, rig_has_reset(server));
    assert_int_equal(stream_plane_open(rig.plane), 0);
    /* A route with a new serial reuses the slot and the socket. */
    rig.table.route_count = 1;
    rig.spec.serial = 9;
    rig_apply(&rig);
    rig_pair(&rig, &again, &server_again);
    rig.spec.serial = 10;
    rig_apply(&rig);
    await(&rig, rig_has_reset(again));
    close(client);
    close(server);
    rig_close_ends(&rig, again, server_again);
}

static void many_short_connections_leak_no_slots(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    char byte;
    rig_open(&rig, 4, 8 << 20);
    for (int i = 0; i < 500; i++) {
        rig_pair(&rig, &client, &server);
        assert_int_equal(send(client, "x", 1, 0), 1);
        await(&rig, recv(server, &byte, 1, MSG_DONTWAIT) == 1);
        if (i % 3 == 0)
            socket_close_reset(client);
        else
            close(client);
        close(server);
    }
    await(&rig, stream_plane_open(rig.plane) == 0);
    assert_int_equal(stream_plane_total(rig.plane), 500);
    rig_close(&rig);
}

/* A cut link does not read a client's FIN, so disconnected clients are detected only when the table
 * is full. */
static void a_full_table_evicts_held_clients_that_disconnected(void **state)
{
    (void)state;
    struct rig rig;
    int server = -1;
    rig_open(&rig, 2, 8 << 20);
    rig_cut(&rig, "cut", true, true);
    int first = rig_connect(&rig), second = rig_connect(&rig);
    await(&rig, stream_plane_open(rig.plane) == 2);
    close(first);
    int third = rig_connect(&rig);
    await(&rig, stream_plane_total(rig.plane) == 3);
    assert_int_equal(stream_plane_open(rig.plane), 2); /* The second client keeps its slot. */
    rig_heal(&rig, "cut");
    await(&rig, rig_try_accept(&rig, &server));
    close(server);
    await(&rig, rig_try_accept(&rig, &server));
    close(server);
    rig_close_ends(&rig, second, third);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_connection_table_pauses_accepting),
        cmocka_unit_test(a_full_table_evicts_held_clients_that_disconnected),
        cmocka_unit_test(an_exhausted_pool_applies_backpressure),
        cmocka_unit_test(peers_that_never_read_do_not_block_other_connections),
        cmocka_unit_test(flows_without_faults_relay_with_an_empty_pool),
        cmocka_unit_test(a_low_rate_does_not_exhaust_the_pool),
        cmocka_unit_test(flows_share_the_pool_by_a_dynamic_threshold),
        cmocka_unit_test(a_rate_fault_buffers_only_its_queue_size),
        cmocka_unit_test(a_removed_route_resets_its_connections),
        cmocka_unit_test(many_short_connections_leak_no_slots),
    };
    return cmocka_run_group_tests_name("proxy/stream bounds", tests, NULL, NULL);
}
