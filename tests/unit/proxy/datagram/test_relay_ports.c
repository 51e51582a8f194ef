/* Tests servers that reply from a different port than the one that received the request, as TFTP
 * servers do. */
#include "tests/unit/proxy/datagram/rig.h"

/* Binds a UDP socket to a free port of the host. */
static int open_port(const char *host, struct address *bound)
{
    struct address any;
    assert_int_equal(address_parse_host(host, &any, NULL), 0);
    int fd = socket_bind_datagram(&any, false, bound, NULL);
    assert_compare(fd, >=, 0);
    return fd;
}

/* Opens an unconnected client, and starts its session. */
static int open_client(struct rig *rig, const char *host, struct address *session)
{
    struct address ignored;
    char buffer[64];
    int fd = open_port(host, &ignored);
    send_text_to(fd, "read", &rig->route_address);
    await(rig, take(rig->server, buffer, sizeof(buffer), session));
    return fd;
}

/* Sends the text from the server's `other` socket. The client must receive it from a relay port,
 * whose address is stored in *relay. */
static void expect_reply(struct rig *rig, int client, int other, const char *text,
                         const struct address *session, struct address *relay)
{
    char buffer[64];
    send_text_to(other, text, session);
    await(rig, take(client, buffer, sizeof(buffer), relay));
    assert_string_equal(buffer, text);
    assert_true(address_same_host(relay, &rig->route_address));
    assert_int_not_equal(address_port(relay), address_port(&rig->route_address));
}

static void a_reply_from_another_port_gets_a_relay_port(void **state)
{
    (void)state;
    static const char *const hosts[] = {"127.0.0.1", "::1"};
    for (int i = 0; i < 4; i++) {
        struct rig rig;
        char buffer[64];
        struct address session, other_address, relay, again, from;
        const char *any = i < 2 ? NULL : i == 2 ? "0.0.0.0" : "::";
        rig_open(&rig, (struct rig_options){.host = hosts[i % 2], .any = any});
        int client = open_client(&rig, hosts[i % 2], &session);
        int other = open_port(hosts[i % 2], &other_address);
        if (i % 2) /* Also test the path through a pipeline. */
            rig_add_fault_to(&rig,
                             (struct ruleset_fault){.name = "slow",
                                                    .type = RULESET_LATENCY,
                                                    .latency = {.delay_ns = NS_PER_MS}},
                             true);
        expect_reply(&rig, client, other, "block 1", &session, &relay);
        for (int block = 0; block < 3; block++) {
            send_text_to(client, "ack", &relay);
            await(&rig, take(other, buffer, sizeof(buffer), &from));
            assert_string_equal(buffer, "ack");
            assert_int_equal(address_port(&from), address_port(&session));
            expect_reply(&rig, client, other, "next", &session, &again);
            assert_int_equal(address_port(&again), address_port(&relay));
        }
        send_text_to(rig.server, "still here", &session);
        await(&rig, take(client, buffer, sizeof(buffer), &from));
        assert_int_equal(address_port(&from), address_port(&rig.route_address));
        assert_false(take(rig.server, buffer, sizeof(buffer), NULL));
        assert_int_equal(datagram_plane_open(rig.plane), 1);
        close(client);
        close(other);
        rig_close(&rig);
    }
}

static void replies_from_another_host_are_ignored(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[64];
    struct address session, ignored;
    rig_open(&rig, (struct rig_options){0});
    int client = open_client(&rig, "127.0.0.1", &session);
    int stranger = open_port("127.0.0.2", &ignored);
    send_text_to(stranger, "false", &session);
    send_text_to(rig.server, "true", &session);
    await(&rig, take(client, buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, "true");
    rig_turn_for(&rig, 5 * NS_PER_MS);
    assert_false(take(client, buffer, sizeof(buffer), NULL));
    close(stranger);
    close(client);
    rig_close(&rig);
}

/* Match expressions see the server's real ports. */
static void faults_and_cuts_apply_to_relay_ports(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[64];
    struct address session, other_address, relay;
    struct ruleset_fault loss = {.name = "lossy",
                                 .type = RULESET_LOSS,
                                 .loss = {.probability_ppb = RULESET_PROBABILITY_MAX}};
    rig_open(&rig, (struct rig_options){0});
    int client = open_client(&rig, "127.0.0.1", &session);
    int other = open_port("127.0.0.1", &other_address);
    expect_reply(&rig, client, other, "1", &session, &relay);
    snprintf(loss.match, sizeof(loss.match), "dst port %u", address_port(&other_address));
    rig_add_fault(&rig, loss);
    send_text_to(client, "lost", &relay);
    await(&rig, rig_touched(&rig, "lossy") == 1);
    rig_cut(&rig, true, true);
    send_text_to(client, "cut", &relay);
    send_text_to(other, "cut", &session);
    rig_heal(&rig);
    assert_true(ruleset_remove_fault(&rig.ruleset, "lossy"));
    rig_apply(&rig);
    await(&rig, rig_dropped(&rig, "a", "b", FAULT_CAUSE_CUT) == 1 &&
                    rig_dropped(&rig, "b", "a", FAULT_CAUSE_CUT) == 1);
    send_text_to(client, "whole", &relay);
    await(&rig, take(other, buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, "whole");
    close(other);
    close(client);
    rig_close(&rig);
}

/* A server that uses a new port for each reply must not exhaust severd's ports. */
static void the_least_recently_used_relay_port_is_evicted(void **state)
{
    (void)state;
    enum { PORTS = 12, KEPT = 4 };
    struct rig rig;
    char buffer[64];
    struct address session, ignored, relays[PORTS];
    int others[PORTS];
    rig_open(&rig, (struct rig_options){.sessions_max = 8});
    int client = open_client(&rig, "127.0.0.1", &session);
    for (int i = 0; i < PORTS; i++) {
        others[i] = open_port("127.0.0.1", &ignored);
        expect_reply(&rig, client, others[i], "new", &session, &relays[i]);
        expect_reply(&rig, client, others[0], "in use", &session, &relays[0]);
    }
    for (int i = 1; i < PORTS; i++)
        send_text_to(client, "ack", &relays[i]);
    send_text_to(client, "last", &relays[0]);
    await(&rig, take(others[0], buffer, sizeof(buffer), NULL));
    assert_string_equal(buffer, "last");
    int received = 0;
    for (int i = 1; i < PORTS; i++)
        received += take(others[i], buffer, sizeof(buffer), NULL);
    assert_int_equal(received, KEPT - 1);
    for (int i = 0; i < PORTS; i++)
        close(others[i]);
    close(client);
    rig_close(&rig);
}

/* The datagram is rejected after its own relay port has been evicted. */
static void a_delayed_reject_evicts_no_relay_port(void **state)
{
    (void)state;
    enum { PORTS = 5 };
    struct rig rig;
    char buffer[64];
    struct address session, addresses[PORTS], relays[PORTS];
    int others[PORTS];
    struct ruleset_fault slow = {
        .name = "slow", .type = RULESET_LATENCY, .latency = {.delay_ns = 50 * NS_PER_MS}};
    struct ruleset_fault reject = {.name = "refused",
                                   .type = RULESET_REJECT,
                                   .reject = {.probability_ppb = RULESET_PROBABILITY_MAX}};
    rig_open(&rig, (struct rig_options){0});
    int client = open_client(&rig, "127.0.0.1", &session);
    for (int i = 0; i < PORTS; i++)
        others[i] = open_port("127.0.0.1", &addresses[i]);
    expect_reply(&rig, client, others[0], "new", &session, &relays[0]);
    rig_add_fault(&rig, slow);
    snprintf(reject.match, sizeof(reject.match), "dst port %u", address_port(&addresses[0]));
    rig_add_fault(&rig, reject);
    send_text_to(client, "late", &relays[0]);
    rig_turn(&rig);
    for (int i = 1; i < PORTS; i++)
        expect_reply(&rig, client, others[i], "new", &session, &relays[i]);
    await(&rig, rig_touched(&rig, "refused") == 1);
    for (int i = 1; i < PORTS; i++)
        send_text_to(client, "ack", &relays[i]);
    for (int i = 1; i < PORTS; i++)
        await(&rig, take(others[i], buffer, sizeof(buffer), NULL));
    for (int i = 0; i < PORTS; i++)
        close(others[i]);
    close(client);
    rig_close(&rig);
}

static void replies_dropped_by_a_cut_open_no_relay_port(void **state)
{
    (void)state;
    enum { PORTS = 6 };
    struct rig rig;
    char buffer[64];
    struct address session, ignored, relay;
    int others[PORTS];
    rig_open(&rig, (struct rig_options){0});
    int client = open_client(&rig, "127.0.0.1", &session);
    for (int i = 0; i < PORTS; i++)
        others[i] = open_port("127.0.0.1", &ignored);
    expect_reply(&rig, client, others[0], "new", &session, &relay);
    rig_cut(&rig, false, true);
    for (int i = 1; i < PORTS; i++)
        send_text_to(others[i], "cut", &session);
    await(&rig, rig_dropped(&rig, "b", "a", FAULT_CAUSE_CUT) == PORTS - 1);
    rig_heal(&rig);
    send_text_to(client, "ack", &relay);
    await(&rig, take(others[0], buffer, sizeof(buffer), NULL));
    for (int i = 0; i < PORTS; i++)
        close(others[i]);
    close(client);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reply_from_another_port_gets_a_relay_port),
        cmocka_unit_test(replies_from_another_host_are_ignored),
        cmocka_unit_test(faults_and_cuts_apply_to_relay_ports),
        cmocka_unit_test(the_least_recently_used_relay_port_is_evicted),
        cmocka_unit_test(a_delayed_reject_evicts_no_relay_port),
        cmocka_unit_test(replies_dropped_by_a_cut_open_no_relay_port),
    };
    return cmocka_run_group_tests_name("proxy/datagram/relay_ports", tests, NULL, NULL);
}
