/* Tests the simulated network with two nodes that only record what they receive. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/sim/network.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

static const char names[2][RULESET_NAME_MAX] = {"n1", "n2"};

static struct {
    struct sim_events events;
    struct sim_network network;
    bool dead[2], paused[2];
    struct text got; /* the messages received, each followed by a space */
    uint64_t last_ns;
} world;

static bool listens(void *context, size_t node)
{
    (void)context;
    return !world.dead[node];
}

static bool take(void *context, size_t node, size_t from, const void *bytes, size_t length)
{
    (void)context;
    assert_int_equal(from, 1 - node);
    text_append(&world.got, "%.*s ", (int)length, (const char *)bytes);
    world.last_ns = world.events.now_ns;
    return !world.paused[node];
}

static void changed(void *context, size_t node)
{
    (void)context;
    (void)node;
}

static void play_for(uint64_t duration_ns)
{
    uint64_t until_ns = world.events.now_ns + duration_ns;
    while (sim_events_step(&world.events, until_ns))
        ;
}

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof(world));
    struct sim_network_hooks hooks = {.listens = listens, .take = take, .changed = changed};
    sim_network_create(&world.network, &world.events, &hooks, names, 2, 1);
    sim_connections_create(&world.network);
    sim_connect_all(&world.network, 0);
    play_for(NS_PER_MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_connections_free(&world.network);
    sim_network_free(&world.network);
    sim_events_free(&world.events);
    text_free(&world.got);
    return 0;
}

static void send_text(const char *text)
{
    sim_send(&world.network, 0, 1, "text", text, strlen(text));
}

static void assert_got(const char *expected)
{
    assert_string_equal(text_get(&world.got), expected);
}

static void apply(struct ruleset *before)
{
    struct error error = {0};
    if (sim_network_apply(&world.network, before, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

static void cut(bool there, bool back)
{
    struct ruleset before;
    struct ruleset_partition partition = {.name = "cut"};
    if (there)
        ruleset_partition_add_link(&partition, "n1", "n2");
    if (back)
        ruleset_partition_add_link(&partition, "n2", "n1");
    ruleset_copy(&before, &world.network.ruleset);
    ruleset_add_partition(&world.network.ruleset, &partition);
    ruleset_partition_free(&partition);
    apply(&before);
}

static void heal(void)
{
    struct ruleset before;
    ruleset_copy(&before, &world.network.ruleset);
    assert_true(ruleset_remove_partition(&world.network.ruleset, "cut"));
    apply(&before);
}

static void set_fault(struct ruleset_fault fault)
{
    struct ruleset before;
    snprintf(fault.name, sizeof(fault.name), "f");
    snprintf(fault.link.from, sizeof(fault.link.from), "n1");
    snprintf(fault.link.to, sizeof(fault.link.to), "n2");
    ruleset_copy(&before, &world.network.ruleset);
    ruleset_add_fault(&world.network.ruleset, &fault);
    apply(&before);
}

static void a_message_takes_a_fraction_of_a_millisecond(void **state)
{
    (void)state;
    uint64_t now_ns = world.events.now_ns;
    assert_true(sim_reaches(&world.network, 0, 1));
    assert_false(sim_reaches(&world.network, 1, 0)); /* n2 has not connected. */
    send_text("a");
    play_for(NS_PER_S);
    assert_got("a ");
    assert_in_range(world.last_ns - now_ns, 100 * NS_PER_US, 300 * NS_PER_US);
}

static void messages_are_retransmitted_after_a_short_cut(void **state)
{
    (void)state;
    cut(true, true);
    send_text("a");
    send_text("b");
    play_for(500 * NS_PER_MS);
    assert_got("");
    assert_true(sim_reaches(&world.network, 0, 1)); /* The sender has not noticed the cut. */
    assert_compare(sim_link_at(&world.network, 0, 1)->cut_packets, >=, 3);
    heal();
    play_for(500 * NS_PER_MS);
    assert_got("a b ");
}

static void a_stalled_connection_is_closed(void **state)
{
    (void)state;
    cut(true, true);
    send_text("a");
    play_for(1500 * NS_PER_MS);
    assert_false(sim_reaches(&world.network, 0, 1));
    send_text("b"); /* This is dropped, because there is no connection. */
    heal();
    play_for(NS_PER_S);
    assert_true(sim_reaches(&world.network, 0, 1));
    send_text("c");
    play_for(NS_PER_MS);
    assert_got("c ");
}

static void a_retransmitted_message_is_delivered_once(void **state)
{
    (void)state;
    cut(false, true);
    send_text("a");
    play_for(900 * NS_PER_MS); /* sent three times */
    assert_got("a ");
    heal();
    play_for(NS_PER_S);
    send_text("b");
    play_for(NS_PER_MS);
    assert_got("a b ");
}

static void a_lost_message_comes_later_and_holds_up_the_next(void **state)
{
    (void)state;
    set_fault((struct ruleset_fault){.type = RULESET_LOSS,
                                     .loss = {.model = RULESET_LOSS_EVERY, .every = 3}});
    send_text("a");
    send_text("b");
    send_text("c"); /* lost */
    send_text("d");
    play_for(199 * NS_PER_MS);
    assert_got("a b ");
    play_for(2 * NS_PER_MS);
    assert_got("a b c d ");
    assert_compare(sim_network_touched(&world.network, "f"), >=, 1);
}

static void a_latency_fault_delays_messages(void **state)
{
    (void)state;
    uint64_t now_ns = world.events.now_ns;
    set_fault((struct ruleset_fault){.type = RULESET_LATENCY, .latency.delay_ns = 80 * NS_PER_MS});
    send_text("a");
    play_for(NS_PER_S);
    assert_got("a ");
    assert_in_range(world.last_ns - now_ns, 80 * NS_PER_MS, 81 * NS_PER_MS);
}

static void duplicated_packets_are_delivered_once(void **state)
{
    (void)state;
    set_fault((struct ruleset_fault){.type = RULESET_DUPLICATE,
                                     .duplicate.probability_ppb = RULESET_PROBABILITY_MAX});
    send_text("a");
    send_text("b");
    play_for(NS_PER_S);
    assert_got("a b ");
}

static void a_dead_node_resets_its_connections(void **state)
{
    (void)state;
    world.dead[1] = true;
    sim_disconnect_all(&world.network, 1);
    play_for(NS_PER_MS);
    assert_false(sim_reaches(&world.network, 0, 1));
    play_for(NS_PER_S);
    assert_false(sim_reaches(&world.network, 0, 1));
    world.dead[1] = false;
    play_for(250 * NS_PER_MS);
    assert_true(sim_reaches(&world.network, 0, 1));
}

static void a_connection_to_a_paused_node_times_out(void **state)
{
    (void)state;
    world.paused[1] = true;
    send_text("a");
    play_for(900 * NS_PER_MS);
    assert_true(sim_reaches(&world.network, 0, 1));
    world.paused[1] = false;
    sim_acknowledge_all(&world.network, 1);
    play_for(NS_PER_S);
    assert_true(sim_reaches(&world.network, 0, 1));
    assert_got("a ");
    world.paused[1] = true;
    send_text("b");
    uint64_t epoch = world.network.connections[1].epoch; /* the connection from n1 to n2 */
    play_for(900 * NS_PER_MS);
    assert_int_equal(world.network.connections[1].epoch, epoch);
    play_for(400 * NS_PER_MS);
    assert_int_not_equal(world.network.connections[1].epoch, epoch);
}

static void datagrams_are_repeated_and_lost_for_good(void **state)
{
    (void)state;
    sim_disconnect_all(&world.network, 0);
    world.network.datagrams = true;
    set_fault((struct ruleset_fault){.type = RULESET_DUPLICATE,
                                     .duplicate.probability_ppb = RULESET_PROBABILITY_MAX});
    cut(true, false);
    send_text("a");
    heal();
    send_text("b");
    play_for(NS_PER_S);
    assert_got("b b ");
    send_text("c"); /* The teardown must free this packet. */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_message_takes_a_fraction_of_a_millisecond),
        TEST(messages_are_retransmitted_after_a_short_cut),
        TEST(a_stalled_connection_is_closed),
        TEST(a_retransmitted_message_is_delivered_once),
        TEST(a_lost_message_comes_later_and_holds_up_the_next),
        TEST(a_latency_fault_delays_messages),
        TEST(duplicated_packets_are_delivered_once),
        TEST(a_dead_node_resets_its_connections),
        TEST(a_connection_to_a_paused_node_times_out),
        TEST(datagrams_are_repeated_and_lost_for_good),
    };
    return cmocka_run_group_tests_name("sim network", tests, NULL, NULL);
}
