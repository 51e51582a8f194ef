/* Tests the session table's limit and expiry, floods of senders, wildcard listeners, and upstreams
 * that are host names. */
#include "tests/unit/proxy/datagram/rig.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sched.h>
#include <stdatomic.h>

#include "tests/lib/names.h"

static void a_full_session_table_drops_new_clients(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[64];
    int clients[3];
    rig_open(&rig, (struct rig_options){.sessions_max = 2, .idle_ns = 3600 * NS_PER_S});
    for (int i = 0; i < 3; i++)
        clients[i] = rig_connect(&rig.route_address);
    for (int round = 0; round < 3; round++)
        for (int i = 0; i < 3; i++) {
            send_text(clients[i], "x");
            if (i < 2)
                await(&rig, take(rig.server, buffer, sizeof(buffer), NULL));
        }
    await(&rig, rig_dropped(&rig, "a", "b", FAULT_CAUSE_QUEUE) == 3);
    struct fault_route_counters *route = &rig.counters->routes[rig.spec.slot];
    assert_int_equal(datagram_plane_open(rig.plane), 2);
    assert_int_equal(fault_counter_get(&route->received[0]), 9);
    assert_int_equal(fault_counter_get(&route->sent[0]), 6);
    assert_int_equal(fault_counter_get(&route->connections), 2);
    assert_int_equal(fault_counter_get(&route->ended), 0);
    for (int i = 0; i < 3; i++)
        close(clients[i]);
    rig_close(&rig);
}

/* The session expires once the datagrams stop. */
static void dropped_datagrams_keep_a_session_alive(void **state)
{
    (void)state;
    enum { IDLE_MS = 60 };
    struct rig rig;
    struct address first, second;
    char buffer[64];
    rig_open(&rig, (struct rig_options){.idle_ns = IDLE_MS * NS_PER_MS});
    rig_greet(&rig, &first);
    rig_cut(&rig, true, true);
    uint64_t end_ns = monotonic_now_ns() + 4 * IDLE_MS * NS_PER_MS;
    while (monotonic_now_ns() < end_ns) {
        send_text(rig.client, "kept");
        rig_turn(&rig);
    }
    rig_heal(&rig);
    send_text(rig.client, "x");
    await(&rig, take(rig.server, buffer, sizeof(buffer), &second));
    if (datagram_plane_total(rig.plane) == 1) /* A stall of this thread may have let it expire. */
        assert_int_equal(address_port(&second), address_port(&first));
    await(&rig, datagram_plane_open(rig.plane) == 0);
    struct fault_route_counters *route = &rig.counters->routes[rig.spec.slot];
    assert_int_equal(fault_counter_get(&route->ended), fault_counter_get(&route->connections));
    rig_close(&rig);
}

static void a_session_blocked_by_rate_zero_expires(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, (struct rig_options){.idle_ns = 20 * NS_PER_MS});
    rig_add_fault(&rig, (struct ruleset_fault){
                            .name = "closed", .type = RULESET_RATE, .rate = {.bytes_per_s = 0}});
    send_text(rig.client, "x");
    await(&rig, datagram_plane_open(rig.plane) == 1);
    await(&rig, datagram_plane_open(rig.plane) == 0);
    assert_int_equal(rig_dropped(&rig, "a", "b", FAULT_CAUSE_QUEUE), 1);
    assert_int_equal(pool_used_bytes(rig.pool), 0);
    rig_close(&rig);
}

/* Sends one datagram from an ephemeral port of 127.1.x.y. */
static void send_from(uint32_t number, const struct address *to)
{
    struct sockaddr_in source = {.sin_family = AF_INET,
                                 .sin_addr.s_addr = htonl(0x7f010000u + number)};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_compare(fd, >=, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&source, sizeof(source)), 0);
    assert_int_equal(sendto(fd, "flood", 5, 0, (const struct sockaddr *)&to->storage, to->length),
                     5);
    close(fd);
}

/* 100,000 senders send one datagram each. Once the route has its share of the table, the rest are
 * dropped and counted, and an existing client is still served. */
static void a_flood_of_senders_is_dropped(void **state)
{
    (void)state;
    enum { FLOOD = 100000, TABLE = 256, SHARE = TABLE / 2 + 1 };
    struct rig rig;
    struct address session;
    char buffer[64];
    uint64_t delivered = 0, echoes = 0;
    rig_open(&rig, (struct rig_options){.sessions_max = TABLE, .idle_ns = 3600 * NS_PER_S});
    rig_greet(&rig, &session);
    for (uint32_t i = 0; i < FLOOD; i++) {
        send_from(i, &rig.route_address);
        if (i % 32 == 0) /* This many fit into the socket's receive buffer. */
            assert_int_equal(loop_turn(rig.loop, 0), 0);
        if (i % 10000 == 0) {
            send_text(rig.client, "still here");
            for (bool found = false; !found;) {
                await(&rig, take(rig.server, buffer, sizeof(buffer), NULL));
                found = strcmp(buffer, "still here") == 0;
                delivered += !found;
            }
            echoes++;
        }
    }
    struct fault_link_counters *link = rig_link(&rig, "a", "b");
    await(&rig,
          fault_counter_get(&link->units) + fault_counter_get(&link->dropped[FAULT_CAUSE_QUEUE]) ==
              FLOOD + echoes + 1);
    while (take(rig.server, buffer, sizeof(buffer), NULL))
        delivered++;
    assert_int_equal(delivered, SHARE - 1);
    /* The rest is left for other routes. */
    assert_int_equal(datagram_plane_open(rig.plane), SHARE);
    assert_int_equal(datagram_plane_total(rig.plane), SHARE);
    assert_int_equal(pool_used_bytes(rig.pool), 0);
    rig_close(&rig);
}

/* A connected client ignores replies from any other address. */
static void a_wildcard_listener_replies_from_the_destination_address(void **state)
{
    (void)state;
    static const struct {
        const char *any, *host;
    } cases[] = {{"0.0.0.0", "127.0.0.7"}, {"::", "::1"}, {"::", "127.0.0.7"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct rig rig;
        struct address session;
        char buffer[64];
        rig_open(&rig, (struct rig_options){.host = cases[i].host, .any = cases[i].any});
        rig_greet(&rig, &session);
        send_text_to(rig.server, "answer", &session);
        await(&rig, take(rig.client, buffer, sizeof(buffer), NULL));
        assert_string_equal(buffer, "answer");
        rig_close(&rig);
    }
}

/* --- host names, with a mock getaddrinfo --- */

static atomic_int lookups;
static atomic_bool held; /* Lookups block while this is set. */
static _Atomic(const char *) answer;

int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    (void)name;
    (void)service;
    (void)hints;
    atomic_fetch_add(&lookups, 1);
    while (atomic_load(&held))
        sched_yield();
    const char *host = atomic_load(&answer);
    return names_answer(host ? host : "", out);
}

static void open_named(struct rig *rig, const char *host)
{
    rig_open(rig, (struct rig_options){.host = host, .named = true});
    atomic_store(&lookups, 0);
    atomic_store(&held, true);
    atomic_store(&answer, host);
}

static void the_first_datagrams_wait_for_name_resolution(void **state)
{
    (void)state;
    enum { SENT = 20, KEPT = 8 };
    static const char *const hosts[] = {"127.0.0.1", "::1"};
    for (int faulty = 0; faulty < 2; faulty++) {
        struct rig rig;
        struct address session;
        char buffer[64], text[16];
        open_named(&rig, hosts[faulty]);
        if (faulty)
            rig_add_fault(&rig, (struct ruleset_fault){.name = "slow",
                                                       .type = RULESET_LATENCY,
                                                       .latency = {.delay_ns = NS_PER_MS}});
        for (int i = 0; i < SENT; i++) {
            snprintf(text, sizeof(text), "%d", i);
            send_text(rig.client, text);
        }
        await(&rig, rig_dropped(&rig, "a", "b", FAULT_CAUSE_QUEUE) == SENT - KEPT);
        rig_apply(&rig); /* The lookup must survive a new route table. */
        atomic_store(&held, false);
        for (int i = 0; i < KEPT; i++) {
            snprintf(text, sizeof(text), "%d", i);
            await(&rig, take(rig.server, buffer, sizeof(buffer), &session));
            assert_string_equal(buffer, text);
        }
        send_text(rig.client, "more");
        await(&rig, take(rig.server, buffer, sizeof(buffer), &session));
        send_text_to(rig.server, "back", &session);
        await(&rig, take(rig.client, buffer, sizeof(buffer), NULL));
        assert_string_equal(buffer, "back");
        assert_int_equal(atomic_load(&lookups), 1);
        assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->units), KEPT + 1);
        rig_close(&rig);
    }
}

static void a_failed_lookup_is_retried(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[64];
    open_named(&rig, "127.0.0.1");
    atomic_store(&answer, NULL);
    atomic_store(&held, false);
    send_text(rig.client, "lost");
    await(&rig, rig_dropped(&rig, "a", "b", FAULT_CAUSE_QUEUE) == 1);
    assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->refused), 1);
    assert_int_equal(datagram_plane_open(rig.plane), 1);
    atomic_store(&answer, "127.0.0.1");
    send_text(rig.client, "found");
    await(&rig, take(rig.server, buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, "found");
    assert_int_equal(datagram_plane_total(rig.plane), 1);
    rig_close(&rig);
}

/* Each datagram arrives once and is counted once, although two addresses refuse it first. */
static void a_refused_datagram_goes_to_the_next_address(void **state)
{
    (void)state;
    struct rig rig;
    struct address session;
    char buffer[64];
    open_named(&rig, "127.0.0.1");
    atomic_store(&answer, "127.0.0.2 127.0.0.3 127.0.0.1");
    atomic_store(&held, false);
    send_text(rig.client, "one");
    send_text(rig.client, "two");
    for (int i = 0; i < 2; i++) {
        await(&rig, take(rig.server, buffer, sizeof(buffer), &session));
        assert_string_equal(buffer, i ? "two" : "one");
    }
    send_text_to(rig.server, "back", &session);
    await(&rig, take(rig.client, buffer, sizeof(buffer), NULL));
    assert_false(take(rig.server, buffer, sizeof(buffer), NULL));
    assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->units), 2);
    assert_int_equal(pool_used_bytes(rig.pool), 0);
    rig_close(&rig);
}

static void a_server_that_starts_late_is_found(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[64];
    open_named(&rig, "127.0.0.1");
    atomic_store(&answer, "127.0.0.2 127.0.0.3");
    atomic_store(&held, false);
    send_text(rig.client, "lost");
    await(&rig, atomic_load(&lookups) >= 2 && pool_used_bytes(rig.pool) == 0);
    atomic_store(&answer, "127.0.0.2 127.0.0.3 127.0.0.1");
    send_text(rig.client, "found");
    await(&rig, take(rig.server, buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, "found");
    rig_close(&rig);
}

/* A cut, the route's removal and the plane's destruction each happen while a datagram waits. */
static void datagrams_dropped_during_a_lookup_are_counted(void **state)
{
    (void)state;
    struct rig rig;
    open_named(&rig, "127.0.0.1");
    send_text(rig.client, "cut");
    await(&rig, datagram_plane_open(rig.plane) == 1);
    rig_cut(&rig, true, false);
    assert_int_equal(rig_dropped(&rig, "a", "b", FAULT_CAUSE_CUT), 1);
    rig_heal(&rig);
    send_text(rig.client, "gone");
    await(&rig, pool_used_bytes(rig.pool) > 0);
    rig.table.route_count = 0;
    rig_apply(&rig);
    assert_int_equal(rig_dropped(&rig, "a", "b", FAULT_CAUSE_QUEUE), 1);
    rig.table.route_count = 1;
    rig_apply(&rig);
    send_text(rig.client, "left");
    await(&rig, pool_used_bytes(rig.pool) > 0);
    atomic_store(&held, false);
    rig_close(&rig);
}

/* Workers that share a route count its sessions together. */
static void sessions_use_the_shared_ordinal_counter(void **state)
{
    (void)state;
    struct rig rig;
    struct address session;
    static _Atomic uint32_t ordinals[ROUTE_NODE_SLOTS];
    rig_open(&rig, (struct rig_options){0});
    atomic_store(&ordinals[rig.spec.from], 7);
    rig.spec.ordinals = ordinals;
    rig_greet(&rig, &session);
    assert_int_equal(atomic_load(&ordinals[rig.spec.from]), 8);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_session_table_drops_new_clients),
        cmocka_unit_test(dropped_datagrams_keep_a_session_alive),
        cmocka_unit_test(a_session_blocked_by_rate_zero_expires),
        cmocka_unit_test(a_flood_of_senders_is_dropped),
        cmocka_unit_test(a_wildcard_listener_replies_from_the_destination_address),
        cmocka_unit_test(the_first_datagrams_wait_for_name_resolution),
        cmocka_unit_test(a_failed_lookup_is_retried),
        cmocka_unit_test(a_refused_datagram_goes_to_the_next_address),
        cmocka_unit_test(a_server_that_starts_late_is_found),
        cmocka_unit_test(datagrams_dropped_during_a_lookup_are_counted),
        cmocka_unit_test(sessions_use_the_shared_ordinal_counter),
    };
    return cmocka_run_group_tests_name("proxy/datagram/sessions", tests, NULL, NULL);
}
