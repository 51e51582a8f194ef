/* Tests which connections of a TCP route an idle_timeout or a restricted reject affects. */
#include "tests/unit/proxy/stream/rig.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "proxy/fault/ruleset_parameter_text.h"

static void set_timeout(struct rig *rig, uint64_t timeout_ns, bool reset)
{
    struct ruleset_fault fault = rig_fault("nat", RULESET_IDLE_TIMEOUT);
    ruleset_parameter_set(ruleset_parameter_find(fault.type, "timeout", 7), &fault, timeout_ns);
    ruleset_parameter_set(ruleset_parameter_find(fault.type, "reset", 5), &fault, reset);
    rig_set_fault(rig, &fault);
}

static void expect_delivery(struct rig *rig, int source, int sink)
{
    assert_int_equal(send(source, "x", 1, MSG_NOSIGNAL), 1);
    await(rig, rig_has_bytes(sink, 1));
}

static void an_expired_idle_connection_is_silent_until_the_fault_is_removed(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &client, &server);
    set_timeout(&rig, 20 * NS_PER_MS, false);
    await(&rig, rig_touched(&rig, "nat") == 2);
    assert_int_equal(send(client, "x", 1, 0), 1);
    rig_turn_for(&rig, 20 * NS_PER_MS);
    assert_true(rig_is_silent(server) && rig_is_silent(client));
    rig_remove_fault(&rig, "nat");
    await(&rig, rig_has_bytes(server, 1));
    rig_close_ends(&rig, client, server);
}

/* The shortest interval of keep-alives is one second. */
static void keep_alives_prevent_an_idle_timeout(void **state)
{
    (void)state;
    struct rig rig;
    int idle[2], kept[2], one = 1;
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &idle[0], &idle[1]);
    rig_pair(&rig, &kept[0], &kept[1]);
    assert_int_equal(setsockopt(kept[0], IPPROTO_TCP, TCP_KEEPIDLE, &one, sizeof(one)), 0);
    assert_int_equal(setsockopt(kept[0], IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof(one)), 0);
    assert_int_equal(setsockopt(kept[0], SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one)), 0);
    set_timeout(&rig, 1500 * NS_PER_MS, true);
    await(&rig, rig_has_reset(idle[0]));
    await(&rig, rig_has_reset(idle[1]));
    rig_turn_for(&rig, 250 * NS_PER_MS);
    expect_delivery(&rig, kept[0], kept[1]);
    close(idle[0]);
    close(idle[1]);
    rig_close_ends(&rig, kept[0], kept[1]);
}

static void reject_with_open_now_never_resets_later_connections(void **state)
{
    (void)state;
    struct rig rig;
    int older[2], later[2];
    struct ruleset_fault fault = rig_fault("failover", RULESET_REJECT);
    fault.reject.probability_ppb = RULESET_PROBABILITY_MAX;
    fault.open_now = true;
    rig_open(&rig, 8, 8 << 20);
    rig_pair(&rig, &older[0], &older[1]);
    rig_set_fault(&rig, &fault);
    await(&rig, rig_has_reset(older[0]));
    rig_pair(&rig, &later[0], &later[1]);
    rig_latency(&rig, "other", 1);
    expect_delivery(&rig, later[0], later[1]);
    assert_int_equal(rig_touched(&rig, "failover"), 1);
    close(older[0]);
    close(older[1]);
    rig_close_ends(&rig, later[0], later[1]);
}

/* These faults are on the link, because a TCP route does not accept them. */
static void a_packet_level_reject_does_not_affect_streams(void **state)
{
    (void)state;
    for (int has_match = 0; has_match < 2; has_match++) {
        struct rig rig;
        int older[2], later[2];
        struct ruleset_fault fault = {.name = "f", .type = RULESET_REJECT, .link = {"*", "*"}};
        fault.reject.probability_ppb = RULESET_PROBABILITY_MAX;
        if (has_match)
            snprintf(fault.match, sizeof(fault.match), "udp");
        else
            fault.reject.with = RULESET_REPLY_HOST_UNREACHABLE;
        rig_open(&rig, 8, 8 << 20);
        rig_pair(&rig, &older[0], &older[1]);
        rig_set_fault(&rig, &fault);
        rig_pair(&rig, &later[0], &later[1]);
        expect_delivery(&rig, older[0], older[1]);
        expect_delivery(&rig, later[0], later[1]);
        close(older[0]);
        close(older[1]);
        rig_close_ends(&rig, later[0], later[1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_expired_idle_connection_is_silent_until_the_fault_is_removed),
        cmocka_unit_test(keep_alives_prevent_an_idle_timeout),
        cmocka_unit_test(reject_with_open_now_never_resets_later_connections),
        cmocka_unit_test(a_packet_level_reject_does_not_affect_streams),
    };
    return cmocka_run_group_tests_name("proxy/stream/idle", tests, NULL, NULL);
}
