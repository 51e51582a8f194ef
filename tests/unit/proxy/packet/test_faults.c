/* Tests the packet faults on a lab's link, and changes of faults under traffic. */
#include <netinet/tcp.h>

#include "tests/lib/backlog.h"
#include "tests/unit/proxy/packet/traffic.h"

#include "proxy/base/reply_limit.h"
#include "proxy/packet/internal.h"

static const struct ruleset_fault lossy = {
    .name = "lossy", .type = RULESET_LOSS, .loss = {.probability_ppb = 50000000}};
static const struct ruleset_fault late = {.name = "late", .latency = {.delay_ns = 20 * NS_PER_MS}};

static struct ruleset_fault always(const char *name, enum ruleset_fault_type type)
{
    struct ruleset_fault fault = {.type = type};
    snprintf(fault.name, sizeof(fault.name), "%s", name);
    if (type == RULESET_LOSS)
        fault.loss.probability_ppb = RULESET_PROBABILITY_MAX;
    else if (type == RULESET_CORRUPT)
        fault.corrupt.probability_ppb = RULESET_PROBABILITY_MAX;
    else if (type == RULESET_DUPLICATE)
        fault.duplicate.probability_ppb = RULESET_PROBABILITY_MAX;
    else if (type == RULESET_TRUNCATE)
        fault.truncate.probability_ppb = RULESET_PROBABILITY_MAX;
    else if (type == RULESET_REJECT)
        fault.reject.probability_ppb = RULESET_PROBABILITY_MAX;
    return fault;
}

/* This fixture has two nodes with a packet socket in each. */
struct raw {
    struct rig rig;
    int from, to;
};

static void raw_open(struct raw *raw, struct rig_options options)
{
    options.nodes = 2;
    options.quiet = true;
    rig_open(&raw->rig, options);
    raw->from = rig_open_raw(&raw->rig, 0);
    raw->to = rig_open_raw(&raw->rig, 1);
}

static void raw_close(struct raw *raw)
{
    close(raw->from);
    close(raw->to);
    rig_close(&raw->rig);
}

static void raw_send(struct raw *raw, uint32_t number, uint32_t bytes)
{
    rig_send_raw(&raw->rig, raw->from, 1, number, bytes);
}

static void latency_is_added(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        rig_open(&rig, (struct rig_options){.nodes = 2});
        ping(&rig, 0, 1, families[i]);
        rig_add_fault(&rig, 0, 1, late);
        uint64_t begin_ns = monotonic_now_ns();
        ping(&rig, 0, 1, families[i]);
        assert_compare(monotonic_now_ns() - begin_ns, >=, late.latency.delay_ns);
        begin_ns = monotonic_now_ns();
        ping(&rig, 1, 0, families[i]);
        assert_compare(monotonic_now_ns() - begin_ns, >=, late.latency.delay_ns);
        struct connection connection = connect_nodes(&rig, 0, 1, families[i]);
        uint64_t touched = rig_touched(&rig, "late"), units = rig_units(&rig, 0, 1);
        pump(&rig, &connection, 8 << 20, NULL);
        /* GSO packets are not segmented, so the fault sees fewer units than there are wire
         * packets. */
        assert_compare((rig_touched(&rig, "late") - touched) * 5, <,
                       (rig_units(&rig, 0, 1) - units) * 4);
        disconnect(&connection);
        rig_close(&rig);
    }
}

static void time_in_the_ring_counts_towards_latency(void **state)
{
    (void)state;
    struct raw raw;
    raw_open(&raw, (struct rig_options){0});
    struct ruleset_fault half = {.name = "half", .latency = {.delay_ns = NS_PER_S / 2}};
    rig_add_fault(&raw.rig, 0, 1, half);
    raw_send(&raw, 1, 100);
    uint64_t begin_ns = monotonic_now_ns();
    while (monotonic_sleep_until(begin_ns + NS_PER_S / 2))
        continue;
    unsigned begin = raw.rig.turns; /* Another half second would take far more iterations. */
    await(&raw.rig, rig_drain(raw.to) == 1);
    assert_compare(raw.rig.turns - begin, <, 200);
    raw_close(&raw);
}

/* TCP must recover the lost packets. */
static void loss_drops_individual_segments_of_gso_packets(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        rig_open(&rig, (struct rig_options){.nodes = 2});
        rig_add_fault(&rig, 0, 1, lossy);
        struct connection connection = connect_nodes(&rig, 0, 1, families[i]);
        pump(&rig, &connection, 4 << 20, NULL);
        uint64_t lost = rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS), passed = rig_units(&rig, 0, 1);
        assert_int_equal(rig_touched(&rig, "lossy"), lost);
        assert_compare(lost + passed, >=, (4 << 20) / 1460);
        /* This is 5 % within six sigma for 2,900 packets. */
        assert_in_range(lost * 1000 / (lost + passed), 30, 75);
        disconnect(&connection);
        rig_close(&rig);
    }
}

static void change_faults(struct rig *rig, unsigned step)
{
    static const char *const names[] = {"late", "lossy"};
    if (step > 0 && step < 8)
        rig_remove_fault(rig, names[(step - 1) % 2]);
    if (step < 7)
        rig_add_fault(rig, 0, 1, step % 2 ? lossy : late);
}

static void a_stream_stays_intact_while_faults_change(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, (struct rig_options){.nodes = 2});
    struct connection connection = connect_nodes(&rig, 0, 1, AF_INET);
    pump(&rig, &connection, 8 << 20, change_faults);
    assert_compare(rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS), >, 0);
    disconnect(&connection);
    rig_close(&rig);
}

static void a_cut_healed_before_the_loop_runs_still_drops_packets(void **state)
{
    struct rig rig;
    struct ruleset_fault delay = {.name = "d", .type = RULESET_LATENCY};
    (void)state;
    delay.latency.delay_ns = 3600 * NS_PER_S;
    for (int delayed = 0; delayed < 2; delayed++) {
        rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
        int from = rig_open_raw(&rig, 0), to = rig_open_raw(&rig, 1);
        uint32_t number = 0;
        if (delayed)
            rig_add_fault(&rig, 0, 1, delay);
        rig_send_raw(&rig, from, 1, 1, 100);
        if (delayed)
            await(&rig, pool_used_bytes(rig.workers[0].pool) > 0);
        rig_cut(&rig, 0, 1);
        rig_send_raw(&rig, from, 1, 2, 100);
        rig_heal(&rig);
        rig_send_raw(&rig, from, 1, 3, 100);
        if (delayed)
            rig_remove_fault(&rig, "d"); /* This releases the held packets. */
        await(&rig, rig_take_number(to, &number));
        assert_int_equal(number, 3);
        assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_CUT), 2);
        assert_int_equal(rig_units(&rig, 0, 1), 1);
        close(from);
        close(to);
        rig_close(&rig);
    }
}

/* The time that a worker takes between two links must not matter. */
static void all_links_of_a_plan_heal_at_the_same_time(void **state)
{
    struct rig rig;
    struct ruleset_partition partition = {.name = "p"};
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    ruleset_partition_add_link(&partition, rig_name(0), rig_name(1));
    ruleset_partition_add_link(&partition, rig_name(1), rig_name(0));
    ruleset_add_partition(&rig.ruleset, &partition);
    ruleset_partition_free(&partition);
    rig_apply(&rig);
    rig_heal(&rig);
    struct packet_plane *plane = rig.workers[0].plane;
    uint16_t a = plane->present[0], b = plane->present[1];
    assert_int_not_equal(packet_link_at(plane, a, b)->healed_ns, 0);
    assert_int_equal(packet_link_at(plane, a, b)->healed_ns,
                     packet_link_at(plane, b, a)->healed_ns);
    rig_close(&rig);
}

/* The frames are sent during the cut, but another CPU delivers them to the port after the heal. */
static void a_cut_drops_frames_in_the_kernel_backlog(void **state)
{
    enum { ROUNDS = 200 };
    struct rig rig;
    (void)state;
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    if (!backlog_begin("v1"))
        skip_because("packets cannot be steered to another processor here");
    int from = rig_open_raw(&rig, 0), to = rig_open_raw(&rig, 1);
    for (uint32_t round = 1; round <= ROUNDS; round++) {
        uint32_t number = 0;
        rig_cut(&rig, 0, 1);
        rig_send_raw(&rig, from, 1, 0, 100);
        rig_heal(&rig);
        rig_send_raw(&rig, from, 1, round, 100);
        await(&rig, rig_take_number(to, &number));
        assert_int_equal(number, round);
    }
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_CUT), ROUNDS);
    close(from);
    close(to);
    rig_close(&rig);
}

static void a_cut_drops_delayed_packets(void **state)
{
    (void)state;
    enum { FRAMES = 50 };
    struct raw raw;
    struct ruleset_fault slow = {.name = "slow", .latency = {.delay_ns = 3600 * NS_PER_S}};
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(&raw.rig, 0, 1, slow);
    for (uint32_t i = 0; i < FRAMES; i++)
        raw_send(&raw, i, 100);
    await(&raw.rig, pool_used_bytes(raw.rig.workers[0].pool) > 0);
    rig_cut(&raw.rig, 0, 1);
    rig_remove_fault(&raw.rig, "slow"); /* This releases the held packets. */
    await(&raw.rig, rig_dropped(&raw.rig, 0, 1, FAULT_CAUSE_CUT) == FRAMES);
    assert_int_equal(rig_drain(raw.to), 0);
    assert_int_equal(rig_units(&raw.rig, 0, 1), 0);
    raw_close(&raw);
}

static void packets_and_duplicates_are_counted_once(void **state)
{
    (void)state;
    enum { FRAMES = 2000, ROUND = 50 };
    struct raw raw;
    unsigned arrived = 0;
    raw_open(&raw, (struct rig_options){.pool_bytes = 1});
    rig_add_fault(&raw.rig, 0, 1, lossy);
    struct ruleset_fault twice = always("twice", RULESET_DUPLICATE);
    twice.duplicate.probability_ppb /= 4;
    rig_add_fault(&raw.rig, 0, 1, twice);
    for (uint32_t i = 0; i < FRAMES; i++) {
        raw_send(&raw, i, 500);
        if (i == FRAMES / 2)
            rig_cut(&raw.rig, 0, 1);
        if (i == FRAMES / 2 + 20)
            rig_heal(&raw.rig);
        if (i % ROUND == 0) {
            rig_turn(&raw.rig);
            arrived += rig_drain(raw.to);
        }
    }
    struct rig *rig = &raw.rig;
    await(rig, rig_units(rig, 0, 1) + rig_dropped(rig, 0, 1, FAULT_CAUSE_LOSS) +
                       rig_dropped(rig, 0, 1, FAULT_CAUSE_CUT) +
                       rig_dropped(rig, 0, 1, FAULT_CAUSE_QUEUE) ==
                   FRAMES + rig_touched(rig, "twice"));
    assert_int_equal(arrived + rig_drain(raw.to), rig_units(rig, 0, 1));
    assert_int_equal(rig_bytes(rig, 0, 1), rig_units(rig, 0, 1) * 500);
    assert_int_equal(rig_dropped(rig, 0, 1, FAULT_CAUSE_LOSS), rig_touched(rig, "lossy"));
    assert_compare(rig_dropped(rig, 0, 1, FAULT_CAUSE_CUT), >, 0);
    raw_close(&raw);
}

/* The link works again once the pool has been emptied. */
static void a_full_pool_drops_and_counts_packets(void **state)
{
    (void)state;
    enum { FRAMES = 6000, ROUND = 100 };
    struct raw raw;
    struct ruleset_fault stuck = {.name = "stuck", .type = RULESET_RATE};
    stuck.rate.queue_bytes = RULESET_QUEUE_MAX;
    raw_open(&raw, (struct rig_options){.pool_bytes = 1, .ring_bytes = 3 << 20});
    rig_add_fault(&raw.rig, 0, 1, stuck);
    for (uint32_t i = 0; i < FRAMES; i++) {
        raw_send(&raw, i, 1400);
        /* Keep the ring from overflowing. */
        for (int turns = 0; i % ROUND == 0 && turns < 4; turns++)
            rig_turn(&raw.rig);
    }
    struct rig *rig = &raw.rig;
    await(rig, rig_dropped(rig, 0, 1, FAULT_CAUSE_QUEUE) > FRAMES / 10);
    rig_turn_for(rig, 10 * NS_PER_MS);
    assert_int_equal(rig_units(rig, 0, 1), 0);
    rig_remove_fault(rig, "stuck");
    await(rig, rig_units(rig, 0, 1) + rig_dropped(rig, 0, 1, FAULT_CAUSE_QUEUE) == FRAMES);
    assert_int_equal(pool_used_bytes(rig->workers[0].pool), 0);
    rig_drain(raw.to);
    raw_send(&raw, FRAMES, 100);
    await(rig, rig_drain(raw.to) == 1);
    raw_close(&raw);
}

static void removing_a_port_drops_its_held_packets(void **state)
{
    (void)state;
    enum { FRAMES = 40 };
    for (unsigned gone = 0; gone < 2; gone++) {
        struct raw raw;
        raw_open(&raw, (struct rig_options){0});
        struct rig *rig = &raw.rig;
        rig_add_fault(
            rig, 0, 1,
            (struct ruleset_fault){.name = "slow", .latency = {.delay_ns = 3600 * NS_PER_S}});
        for (uint32_t i = 0; i < FRAMES; i++)
            raw_send(&raw, i, 100);
        await(rig, pool_used_bytes(rig->workers[0].pool) > 0);
        rig_remove_port(rig, gone);
        assert_int_equal(rig_dropped(rig, 0, 1, FAULT_CAUSE_QUEUE), FRAMES);
        assert_int_equal(pool_used_bytes(rig->workers[0].pool), 0);
        rig_remove_fault(rig, "slow");
        rig_add_port(rig, gone);
        rig_apply(rig);
        raw_send(&raw, FRAMES, 100);
        await(rig, rig_drain(raw.to) == 1);
        raw_close(&raw);
    }
}

/* The slot gets a new device in a single change. */
static void replacing_a_device_resets_its_links(void **state)
{
    (void)state;
    struct raw raw;
    raw_open(&raw, (struct rig_options){0});
    struct rig *rig = &raw.rig;
    rig_add_fault(rig, 0, 1,
                  (struct ruleset_fault){.name = "slow", .latency = {.delay_ns = 3600 * NS_PER_S}});
    raw_send(&raw, 1, 100);
    await(rig, pool_used_bytes(rig->workers[0].pool) > 0);
    struct packet_port *old = rig->ports[1];
    rig_add_port(rig, 1);
    rig_apply(rig);
    packet_port_destroy(old);
    assert_int_equal(pool_used_bytes(rig->workers[0].pool), 0);
    rig_remove_fault(rig, "slow");
    raw_send(&raw, 2, 100);
    uint32_t number;
    await(rig, rig_take_number(raw.to, &number));
    assert_int_equal(number, 2);
    raw_close(&raw);
}

static void corrupt_flips_one_bit(void **state)
{
    (void)state;
    struct raw raw;
    unsigned char packet[200], sent[RIG_HEADER + 200];
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(&raw.rig, 0, 1, always("corrupt", RULESET_CORRUPT));
    for (uint32_t i = 0; i < 200; i++) {
        raw_send(&raw, i, 200);
        await(&raw.rig, rig_take_raw(raw.to, packet, sizeof(packet)) == 200);
        rig_make_frame(sent, packet, i, 200);
        int bits = 0;
        for (int k = 0; k < 200; k++)
            bits += __builtin_popcount(packet[k] ^ sent[RIG_HEADER + k]);
        assert_int_equal(bits, 1);
    }
    raw_close(&raw);
}

/* The receiver must detect the damage although the sender offloaded the checksum. */
static void the_receiver_discards_corrupted_datagrams(void **state)
{
    (void)state;
    enum { DATAGRAMS = 50 };
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        char buffer[1000] = {0};
        rig_open(&rig, (struct rig_options){.nodes = 2});
        int client = udp_of(&rig, 0, families[i], 5000),
            server = udp_of(&rig, 1, families[i], 6000);
        struct ruleset_fault corrupt = always("corrupt", RULESET_CORRUPT);
        snprintf(corrupt.match, sizeof(corrupt.match), "udp");
        rig_add_fault(&rig, 0, 1, corrupt);
        for (int k = 0; k < DATAGRAMS; k++)
            udp_send(client, 1, families[i], 6000, buffer, sizeof(buffer));
        await(&rig, rig_touched(&rig, "corrupt") == DATAGRAMS);
        unsigned received = 0; /* A few arrive, with a flip in a field such as the hop limit. */
        while (recv(server, buffer, sizeof(buffer), 0) == sizeof(buffer)) {
            for (size_t k = 0; k < sizeof(buffer); k++)
                assert_int_equal(buffer[k], 0);
            received++;
        }
        assert_compare(received, <, DATAGRAMS / 4);
        rig_remove_fault(&rig, "corrupt");
        udp_send(client, 1, families[i], 6000, "right", 5);
        await(&rig, recv(server, buffer, sizeof(buffer), 0) == 5);
        close(client);
        close(server);
        rig_close(&rig);
    }
}

/* Waits until the link has delivered `until` packets, and receives them. Each was sent as `bytes`
 * zeros. Returns how many have one bit flipped. */
static unsigned receive_changed(struct rig *rig, int server, ssize_t bytes, uint64_t until)
{
    char buffer[1000];
    unsigned changed = 0;
    await(rig, rig_units(rig, 0, 1) >= until);
    for (ssize_t got; (got = recv(server, buffer, sizeof(buffer), 0)) >= 0;) {
        int bits = 0;
        assert_int_equal(got, bytes);
        for (ssize_t k = 0; k < got; k++)
            bits += __builtin_popcount((unsigned char)buffer[k]);
        assert_compare(bits, <=, 1);
        changed += bits == 1;
    }
    return changed;
}

/* Nearly all flipped bits are in the payload, so the application sees them. */
static void the_receiver_accepts_repaired_datagrams(void **state)
{
    (void)state;
    enum { DATAGRAMS = 50 };
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        char buffer[1000] = {0};
        rig_open(&rig, (struct rig_options){.nodes = 2});
        int client = udp_of(&rig, 0, families[i], 5000),
            server = udp_of(&rig, 1, families[i], 6000);
        struct ruleset_fault corrupt = always("corrupt", RULESET_CORRUPT),
                             shorter = always("shorter", RULESET_TRUNCATE);
        snprintf(corrupt.match, sizeof(corrupt.match), "udp");
        snprintf(shorter.match, sizeof(shorter.match), "udp");
        corrupt.corrupt.repair = shorter.truncate.repair = true;
        shorter.truncate.bytes = 500;
        rig_add_fault(&rig, 0, 1, corrupt);
        uint64_t passed = rig_units(&rig, 0, 1);
        for (int k = 0; k < DATAGRAMS; k++)
            udp_send(client, 1, families[i], 6000, buffer, sizeof(buffer));
        unsigned changed = 0;
        await(&rig, (changed += receive_changed(&rig, server, 1000, passed + DATAGRAMS)) >
                        DATAGRAMS * 3 / 4);
        rig_remove_fault(&rig, "corrupt");
        rig_add_fault(&rig, 0, 1, shorter);
        udp_send(client, 1, families[i], 6000, buffer, sizeof(buffer));
        ssize_t wanted = 500 - 8 - (families[i] == AF_INET ? 20 : 40);
        await(&rig, recv(server, buffer, sizeof(buffer), MSG_PEEK) >= 0);
        assert_int_equal(receive_changed(&rig, server, wanted, 0), 0);
        close(client);
        close(server);
        rig_close(&rig);
    }
}

static void truncate_shortens_packets_to_its_limit(void **state)
{
    (void)state;
    struct raw raw;
    unsigned char packet[1000], sent[RIG_HEADER + 1000];
    raw_open(&raw, (struct rig_options){0});
    struct ruleset_fault shorter = always("shorter", RULESET_TRUNCATE);
    shorter.truncate.bytes = 60;
    rig_add_fault(&raw.rig, 0, 1, shorter);
    raw_send(&raw, 1, 1000);
    await(&raw.rig, rig_take_raw(raw.to, packet, sizeof(packet)) == 60);
    rig_make_frame(sent, packet, 1, 1000);
    assert_memory_equal(packet, sent + RIG_HEADER, 60);
    assert_int_equal(rig_bytes(&raw.rig, 0, 1), 60);
    raw_send(&raw, 2, 59);
    await(&raw.rig, rig_take_raw(raw.to, packet, sizeof(packet)) == 59);
    assert_int_equal(rig_touched(&raw.rig, "shorter"), 1);
    raw_close(&raw);
}

/* The offloaded checksum's position may lie beyond the new end. */
static void datagrams_truncated_within_their_headers_are_forwarded(void **state)
{
    (void)state;
    struct rig rig;
    char buffer[1000] = {0};
    rig_open(&rig, (struct rig_options){.nodes = 2, .quiet = true});
    int client = udp_of(&rig, 0, AF_INET, 5000), server = udp_of(&rig, 1, AF_INET, 6000);
    for (uint64_t bytes = 0; bytes < 40; bytes += 13) {
        struct ruleset_fault shorter = always("shorter", RULESET_TRUNCATE);
        uint64_t passed = rig_units(&rig, 0, 1);
        shorter.truncate.bytes = bytes;
        snprintf(shorter.match, sizeof(shorter.match), "udp");
        rig_add_fault(&rig, 0, 1, shorter);
        udp_send(client, 1, AF_INET, 6000, buffer, sizeof(buffer));
        await(&rig, rig_units(&rig, 0, 1) > passed);
        rig_remove_fault(&rig, "shorter");
    }
    assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_QUEUE), 0);
    assert_int_equal(recv(server, buffer, sizeof(buffer), 0), -1);
    close(client);
    close(server);
    rig_close(&rig);
}

static void a_flap_drops_packets_while_the_link_is_down(void **state)
{
    (void)state;
    struct raw raw;
    struct ruleset_fault flap = {.name = "flap", .type = RULESET_FLAP};
    flap.flap.up_ns = flap.flap.down_ns = 30 * NS_PER_MS;
    raw_open(&raw, (struct rig_options){0});
    struct rig *rig = &raw.rig;
    rig_add_fault(rig, 0, 1, flap);
    uint64_t end_ns = monotonic_now_ns() + 300 * NS_PER_MS, dropped = 0;
    uint32_t sent = 0, turns = 0, arrived = 0;
    for (bool was_up = true; monotonic_now_ns() < end_ns || turns < 4;) {
        raw_send(&raw, sent++, 100);
        await(rig, rig_units(rig, 0, 1) + rig_dropped(rig, 0, 1, FAULT_CAUSE_CUT) == sent);
        bool up = rig_dropped(rig, 0, 1, FAULT_CAUSE_CUT) == dropped;
        dropped += !up;
        turns += up != was_up;
        was_up = up;
        arrived += rig_drain(raw.to);
    }
    assert_int_equal(rig_touched(rig, "flap"), dropped);
    assert_int_equal(arrived + rig_drain(raw.to), sent - dropped);
    raw_close(&raw);
}

static void duplicates_follow_their_originals(void **state)
{
    (void)state;
    enum { FRAMES = 20 };
    struct raw raw;
    uint32_t number;
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(&raw.rig, 0, 1, always("twice", RULESET_DUPLICATE));
    for (uint32_t i = 0; i < FRAMES; i++)
        raw_send(&raw, i, 100);
    for (uint32_t i = 0; i < 2 * FRAMES; i++) {
        await(&raw.rig, rig_take_number(raw.to, &number));
        assert_int_equal(number, i / 2);
    }
    assert_int_equal(rig_units(&raw.rig, 0, 1), 2 * FRAMES);
    raw_close(&raw);
}

static void reorder_lets_later_packets_overtake(void **state)
{
    (void)state;
    enum { FRAMES = 200 };
    struct raw raw;
    unsigned late_count = 0;
    uint32_t highest = 0, number;
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(
        &raw.rig, 0, 1,
        (struct ruleset_fault){.name = "reorder",
                               .type = RULESET_REORDER,
                               .reorder = {.probability_ppb = RULESET_PROBABILITY_MAX / 10,
                                           .delay_ns = 3600 * NS_PER_S}});
    for (uint32_t i = 0; i < FRAMES; i++)
        raw_send(&raw, i, 100);
    await(&raw.rig, rig_units(&raw.rig, 0, 1) + rig_touched(&raw.rig, "reorder") == FRAMES);
    rig_remove_fault(&raw.rig, "reorder"); /* This releases the held packets. */
    for (uint32_t i = 0; i < FRAMES; i++) {
        await(&raw.rig, rig_take_number(raw.to, &number));
        late_count += number < highest;
        highest = number > highest ? number : highest;
    }
    assert_in_range(late_count, 5, FRAMES / 4);
    raw_close(&raw);
}

static void a_rate_fault_limits_throughput(void **state)
{
    (void)state;
    enum { FRAMES = 100, BYTES = 1000, RATE = 1000000 };
    struct raw raw;
    unsigned arrived = 0;
    struct ruleset_fault slow = {.name = "slow", .type = RULESET_RATE};
    slow.rate.bytes_per_s = RATE;
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(&raw.rig, 0, 1, slow);
    uint64_t begin_ns = monotonic_now_ns();
    for (uint32_t i = 0; i < FRAMES; i++)
        raw_send(&raw, i, BYTES);
    await(&raw.rig, (arrived += rig_drain(raw.to)) == FRAMES);
    assert_in_range(monotonic_now_ns() - begin_ns, (uint64_t)FRAMES * BYTES * (NS_PER_S / RATE),
                    20 * NS_PER_S);
    raw_close(&raw);
}

static int error_of(int fd)
{
    int code = 0;
    socklen_t size = sizeof(code);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size), 0);
    return code;
}

static void reject_notifies_the_sender(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        struct sockaddr_storage address;
        rig_open(&rig, (struct rig_options){.nodes = 2});
        struct connection before = connect_nodes(&rig, 0, 1, families[i]);
        rig_add_fault(&rig, 0, 1, always("no", RULESET_REJECT));
        int udp = network_socket(&rig.network, 0, families[i], SOCK_DGRAM);
        int tcp = network_socket(&rig.network, 0, families[i], SOCK_STREAM);
        socklen_t length = network_address(1, families[i], 7000, &address);
        assert_int_equal(connect(tcp, (const struct sockaddr *)&address, length), -1);
        assert_int_equal(connect(udp, (const struct sockaddr *)&address, length), 0);
        assert_int_equal(send(udp, "x", 1, 0), 1);
        assert_int_equal(send(before.client, "x", 1, 0), 1);
        int code = 0;
        await(&rig, (code = error_of(tcp)) != 0);
        assert_int_equal(code, ECONNREFUSED);
        await(&rig, (code = error_of(udp)) != 0);
        assert_int_equal(code, ECONNREFUSED);
        await(&rig, (code = error_of(before.client)) != 0);
        assert_int_equal(code, ECONNRESET);
        assert_compare(rig_dropped(&rig, 0, 1, FAULT_CAUSE_REJECT), >=, 3);
        rig_cut(&rig, 1, 0); /* A cut of the reverse link suppresses the reply. */
        assert_int_equal(send(udp, "x", 1, 0), 1);
        uint64_t rejected = rig_dropped(&rig, 0, 1, FAULT_CAUSE_REJECT);
        await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_REJECT) > rejected);
        assert_int_equal(error_of(udp), 0);
        close(udp);
        close(tcp);
        disconnect(&before);
        rig_close(&rig);
    }
}

/* Builds a TCP or UDP packet from n1 to n2. n1 has no matching socket, so it ignores the reply. */
static void make_socketless_packet(unsigned char frame[RIG_HEADER + 40], const struct rig *rig,
                                   uint8_t protocol)
{
    static const unsigned char from[4] = {10, 77, 0, 1}, to[4] = {10, 77, 0, 2};
    unsigned char *ip = frame + RIG_HEADER;
    memset(frame, 0, RIG_HEADER + 40);
    memcpy(frame, rig->network.macs[1], 6);
    memcpy(frame + 6, rig->network.macs[0], 6);
    frame[12] = 0x08; /* IPv4 */
    ip[0] = 0x45;
    ip[3] = 40;
    ip[8] = 64;
    ip[9] = protocol;
    memcpy(ip + 12, from, 4);
    memcpy(ip + 16, to, 4);
    ip[21] = ip[23] = 99; /* ports */
    if (protocol == IPPROTO_UDP)
        ip[25] = 20;
    else
        ip[32] = 5 << 4;
}

static uint64_t untold(struct rig *rig, enum fault_reply kind)
{
    return fault_counter_get(
        &fault_counters_link(rig->workers[0].counters, rig_slot(rig, 0), rig_slot(rig, 1))
             ->untold[kind]);
}

/* ICMP errors and resets have separate limits, so a UDP flood does not suppress TCP's resets. */
static void reject_replies_are_rate_limited(void **state)
{
    (void)state;
    enum { FLOOD = 4000, AT_ONCE = 100 };
    static const uint8_t protocols[FAULT_REPLIES] = {[FAULT_REPLY_RESET] = IPPROTO_TCP,
                                                     [FAULT_REPLY_UNREACHABLE] = IPPROTO_UDP};
    struct raw raw;
    unsigned char frame[RIG_HEADER + 40];
    raw_open(&raw, (struct rig_options){0});
    rig_add_fault(&raw.rig, 0, 1, always("no", RULESET_REJECT));
    for (int kind = FAULT_REPLIES - 1; kind >= 0; kind--) {
        uint64_t before = rig_dropped(&raw.rig, 0, 1, FAULT_CAUSE_REJECT);
        uint64_t begin_ns = monotonic_now_ns();
        make_socketless_packet(frame, &raw.rig, protocols[kind]);
        for (uint64_t sent = AT_ONCE; sent <= FLOOD; sent += AT_ONCE) {
            for (int i = 0; i < AT_ONCE; i++)
                assert_int_equal(send(raw.from, frame, sizeof(frame), 0), sizeof(frame));
            await(&raw.rig, rig_dropped(&raw.rig, 0, 1, FAULT_CAUSE_REJECT) - before == sent);
        }
        unsigned burst = kind == FAULT_REPLY_RESET ? REPLY_LIMIT_RESETS : REPLY_LIMIT_BURST;
        uint64_t replies_max =
            burst + 1 + (monotonic_now_ns() - begin_ns) / (NS_PER_S / REPLY_LIMIT_PER_S);
        if (replies_max < FLOOD)
            assert_in_range(untold(&raw.rig, (enum fault_reply)kind), FLOOD - replies_max,
                            FLOOD - burst);
        assert_true(kind == 0 || untold(&raw.rig, FAULT_REPLY_RESET) == 0);
    }
    raw_close(&raw);
}

static void a_fault_affects_only_matching_packets(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        char buffer[100];
        rig_open(&rig, (struct rig_options){.nodes = 2});
        struct ruleset_fault some = always("some", RULESET_LOSS);
        snprintf(some.match, sizeof(some.match), "udp dst port 6001");
        rig_add_fault(&rig, 0, 1, some);
        int client = udp_of(&rig, 0, families[i], 5000);
        int server = udp_of(&rig, 1, families[i], 6000), other = udp_of(&rig, 1, families[i], 6001);
        udp_send(client, 1, families[i], 6001, "lost", 4);
        udp_send(client, 1, families[i], 6000, "passes", 6);
        await(&rig, recv(server, buffer, sizeof(buffer), 0) == 6);
        assert_int_equal(rig_dropped(&rig, 0, 1, FAULT_CAUSE_LOSS), 1);
        assert_int_equal(recv(other, buffer, sizeof(buffer), 0), -1);
        struct connection connection = connect_nodes(&rig, 0, 1, families[i]);
        pump(&rig, &connection, 1 << 20, NULL);
        disconnect(&connection);
        close(client);
        close(server);
        close(other);
        rig_close(&rig);
    }
}

static void a_match_sees_each_segment_of_a_gso_packet(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, (struct rig_options){.nodes = 2});
    struct connection connection = connect_nodes(&rig, 0, 1, AF_INET);
    struct ruleset_fault larger = always("larger", RULESET_LOSS);
    snprintf(larger.match, sizeof(larger.match), "len > 1500");
    rig_add_fault(&rig, 0, 1, larger);
    pump(&rig, &connection, 4 << 20, NULL);
    assert_int_equal(rig_touched(&rig, "larger"), 0);
    disconnect(&connection);
    rig_close(&rig);
}

/* This stub replaces proxy/capture, and must never be called. */
void capture_note(struct capture_set *set, unsigned worker, const struct capture_packet *packet)
{
    fail_msg("%p %u %p", (const void *)set, worker, (const void *)packet);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(latency_is_added),
        cmocka_unit_test(time_in_the_ring_counts_towards_latency),
        cmocka_unit_test(loss_drops_individual_segments_of_gso_packets),
        cmocka_unit_test(a_stream_stays_intact_while_faults_change),
        cmocka_unit_test(a_cut_drops_delayed_packets),
        cmocka_unit_test(a_cut_healed_before_the_loop_runs_still_drops_packets),
        cmocka_unit_test(packets_and_duplicates_are_counted_once),
        cmocka_unit_test(a_full_pool_drops_and_counts_packets),
        cmocka_unit_test(removing_a_port_drops_its_held_packets),
        cmocka_unit_test(replacing_a_device_resets_its_links),
        cmocka_unit_test(corrupt_flips_one_bit),
        cmocka_unit_test(the_receiver_discards_corrupted_datagrams),
        cmocka_unit_test(the_receiver_accepts_repaired_datagrams),
        cmocka_unit_test(truncate_shortens_packets_to_its_limit),
        cmocka_unit_test(datagrams_truncated_within_their_headers_are_forwarded),
        cmocka_unit_test(a_flap_drops_packets_while_the_link_is_down),
        cmocka_unit_test(duplicates_follow_their_originals),
        cmocka_unit_test(reorder_lets_later_packets_overtake),
        cmocka_unit_test(a_rate_fault_limits_throughput),
        cmocka_unit_test(reject_notifies_the_sender),
        cmocka_unit_test(reject_replies_are_rate_limited),
        cmocka_unit_test(a_fault_affects_only_matching_packets),
        cmocka_unit_test(a_match_sees_each_segment_of_a_gso_packet),
        cmocka_unit_test(all_links_of_a_plan_heal_at_the_same_time),
        cmocka_unit_test(
            a_cut_drops_frames_in_the_kernel_backlog), /* This pins the CPU, so it is last. */
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
