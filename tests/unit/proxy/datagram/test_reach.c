/* Tests which sessions a fault affects, and from when. The fault engine decides this from the
 * session's ordinal, start time and opposite direction, which the plane must supply. */
#include "tests/unit/proxy/datagram/rig.h"

#include "tests/lib/simulated_clock.h"

static struct ruleset_fault lose_all(void)
{
    return (struct ruleset_fault){
        .name = "f", .type = RULESET_LOSS, .loss = {.model = RULESET_LOSS_EVERY, .every = 1}};
}

/* Sends a datagram from this client, and returns whether it arrives. If so, *session is the address
 * for replies. */
static bool crosses(struct rig *rig, int client, struct address *session)
{
    char buffer[64];
    uint64_t lost = rig_dropped(rig, "a", "b", FAULT_CAUSE_LOSS);
    bool arrived = false;
    send_text(client, "x");
    await(rig, (arrived = take(rig->server, buffer, sizeof(buffer), session)) ||
                   rig_dropped(rig, "a", "b", FAULT_CAUSE_LOSS) == lost + 1);
    return arrived;
}

/* The route must spare exactly the sessions that a separate pipeline spares. */
static void toxicity_spares_whole_sessions(void **state)
{
    (void)state;
    enum { SESSIONS = 60 };
    struct rig rig;
    struct address session;
    struct fault_entry entries[FAULT_CHAIN_MAX];
    struct ruleset_fault fault = lose_all();
    int spared = 0, clients[SESSIONS]; /* These stay open, so that no port is reused. */
    fault.spared_ppb = RULESET_PROBABILITY_MAX / 2;
    rig_open(&rig, (struct rig_options){0});
    rig_add_fault(&rig, fault);
    for (uint64_t i = 0; i < SESSIONS; i++) {
        struct fault_pipeline pipeline;
        struct fault_flow flow = {.medium = FAULT_DATAGRAM, .ordinal = i};
        fault_pipeline_init(&pipeline, &flow, &(struct fault_sink){0});
        size_t count = fault_plan_chain(rig.plan, rig.spec.from, rig.spec.to, rig.spec.slot,
                                        RULESET_UPSTREAM, entries);
        fault_pipeline_apply(&pipeline, entries, count, 0);
        clients[i] = rig_connect(&rig.route_address);
        for (int again = 0; again < 2; again++)
            assert_int_equal(crosses(&rig, clients[i], &session),
                             !fault_pipeline_is_needed(&pipeline));
        spared += !fault_pipeline_is_needed(&pipeline);
    }
    for (int i = 0; i < SESSIONS; i++)
        close(clients[i]);
    assert_in_range(spared, SESSIONS / 6, SESSIONS - SESSIONS / 6);
    rig_close(&rig);
}

/* Sessions that predate the fault do not count, and a session that it affects in both directions
 * counts once. */
static void first_connections_limits_a_fault_to_the_first_new_sessions(void **state)
{
    (void)state;
    struct rig rig;
    struct address session;
    struct ruleset_fault fault = lose_all();
    int clients[3];
    fault.first_connections = 2;
    fault.both_ways = true;
    rig_open(&rig, (struct rig_options){.host = "::1"});
    rig_greet(&rig, &session);
    rig_add_fault(&rig, fault);
    assert_true(crosses(&rig, rig.client, &session));
    for (int i = 0; i < 3; i++) {
        clients[i] = rig_connect(&rig.route_address);
        assert_int_equal(crosses(&rig, clients[i], &session), i == 2);
    }
    for (int i = 0; i < 3; i++) {
        assert_int_equal(crosses(&rig, clients[i], &session), i == 2);
        close(clients[i]);
    }
    rig_close(&rig);
}

static void a_fault_start_delay_counts_from_the_first_datagram(void **state)
{
    (void)state;
    struct rig rig;
    struct address session;
    struct ruleset_fault fault = lose_all();
    fault.after_ns = 50 * NS_PER_MS;
    rig_open(&rig, (struct rig_options){0});
    rig_add_fault(&rig, fault);
    simulated_clock_start();
    simulated_clock_advance(2 * fault.after_ns);
    assert_true(crosses(&rig, rig.client, &session));
    simulated_clock_advance(fault.after_ns - NS_PER_MS);
    assert_true(crosses(&rig, rig.client, &session));
    simulated_clock_advance(NS_PER_MS);
    assert_false(crosses(&rig, rig.client, &session));
    int late = rig_connect(&rig.route_address);
    assert_true(crosses(&rig, late, &session));
    assert_false(crosses(&rig, rig.client, &session));
    close(late);
    rig_close(&rig);
}

static void two_sessions_share_one_rate_limit(void **state)
{
    (void)state;
    enum { BYTES = 1000, EACH = 10 };
    static char bytes[BYTES];
    struct rig rig;
    rig_open(&rig, (struct rig_options){0});
    ruleset_add_fault(&rig.ruleset,
                      &(struct ruleset_fault){.name = "narrow",
                                              .type = RULESET_RATE,
                                              .route = "r",
                                              .rate = {.bytes_per_s = 200000, .shared = true}});
    rig_apply(&rig);
    int other = rig_connect(&rig.route_address);
    uint64_t begin_ns = monotonic_now_ns();
    for (int i = 0; i < EACH; i++) {
        assert_int_equal(send(rig.client, bytes, BYTES, 0), BYTES);
        assert_int_equal(send(other, bytes, BYTES, 0), BYTES);
    }
    await(&rig, fault_counter_get(&rig_link(&rig, "a", "b")->units) == 2 * EACH);
    assert_compare(monotonic_now_ns() - begin_ns, >=, 2 * EACH * BYTES * NS_PER_S / 200000);
    close(other);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(toxicity_spares_whole_sessions),
        cmocka_unit_test(first_connections_limits_a_fault_to_the_first_new_sessions),
        cmocka_unit_test_teardown(a_fault_start_delay_counts_from_the_first_datagram,
                                  simulated_clock_stop),
        cmocka_unit_test(two_sessions_share_one_rate_limit),
    };
    return cmocka_run_group_tests_name("proxy/datagram/reach", tests, NULL, NULL);
}
