/* Tests how the switch learns the Ethernet addresses of macvlans, virtual routers and bridges
 * behind its ports. */
#include "tests/unit/proxy/packet/packets.h"
#include "tests/unit/proxy/packet/rig.h"

#include <stdlib.h>

#include "proxy/packet/bytes.h"
#include "proxy/packet/learned.h"
#include "proxy/packet/neighbour.h"

#define NOW (1000 * NS_PER_S)

static void learned_addresses_expire_and_are_evicted(void **state)
{
    (void)state;
    struct learned *learned = calloc(1, sizeof(*learned));
    assert_non_null(learned);
    assert_false(learned_any(learned));
    assert_int_equal(learned_find(learned, 7, NOW), 0);
    learned_note(learned, 7, NOW);
    assert_true(learned_any(learned));
    assert_int_equal(learned_find(learned, 7, NOW + LEARNED_AGE_NS), NOW);
    assert_int_equal(learned_find(learned, 7, NOW + LEARNED_AGE_NS + 1), 0);
    assert_int_equal(learned_find(learned, 8, NOW), 0);
    /* One address stays in use during a flood. */
    for (uint64_t i = 1; i <= 100 * LEARNED_MAX; i++) {
        learned_note(learned, 1000 + i, NOW + 2 * i);
        learned_note(learned, 7, NOW + 2 * i + 1);
        assert_int_equal(learned_find(learned, 1000 + i, NOW + 2 * i), NOW + 2 * i);
        assert_int_equal(learned_find(learned, 7, NOW + 2 * i), NOW + 2 * i + 1);
    }
    free(learned);
}

static void send_from(int fd, const unsigned char *source, const unsigned char *to, uint32_t number)
{
    unsigned char frame[RIG_HEADER + 100];
    rig_make_frame(frame, to, number, 100);
    memcpy(frame + 6, source, 6);
    assert_int_equal(send(fd, frame, sizeof(frame), 0), sizeof(frame));
}

static const unsigned char virtual_mac[6] = {0, 0, 0x5e, 0, 1, 51}, silent[6] = {2, 8, 8, 8, 8, 8};

struct raws {
    struct rig rig;
    int fds[3];
};

static void raws_open(struct raws *raws, unsigned workers)
{
    rig_open(&raws->rig, (struct rig_options){.nodes = 3, .workers = workers, .quiet = true});
    for (unsigned i = 0; i < 3; i++)
        raws->fds[i] = rig_open_raw(&raws->rig, i);
}

static void raws_close(struct raws *raws)
{
    for (unsigned i = 0; i < 3; i++)
        close(raws->fds[i]);
    rig_close(&raws->rig);
}

/* Checks that this node receives the expected frame, and that no node receives another. */
static void expect(struct raws *raws, unsigned node, uint32_t expected)
{
    uint32_t number = 0;
    await(&raws->rig, rig_take_number(raws->fds[node], &number));
    assert_int_equal(number, expected);
    for (unsigned i = 0; i < 3; i++)
        assert_false(rig_take_number(raws->fds[i], &number));
}

/* Each worker sees the addresses that the others have learned. */
static void frames_go_to_the_port_that_last_used_their_address(void **state)
{
    (void)state;
    for (unsigned workers = 1; workers <= RIG_WORKERS_MAX; workers++) {
        struct raws raws;
        raws_open(&raws, workers);
        struct rig *rig = &raws.rig;
        send_from(raws.fds[1], virtual_mac, rig->network.macs[0], 1);
        expect(&raws, 0, 1);
        send_from(raws.fds[0], rig->network.macs[0], virtual_mac, 2);
        expect(&raws, 1, 2);
        send_from(raws.fds[2], virtual_mac, rig->network.macs[0], 3); /* The address moves. */
        expect(&raws, 0, 3);
        send_from(raws.fds[0], rig->network.macs[0], virtual_mac, 4);
        expect(&raws, 2, 4);
        assert_int_equal(rig_units(rig, 0, 2), 1);
        /* The address is behind the sender's own port. */
        send_from(raws.fds[2], rig->network.macs[2], virtual_mac, 5);
        await(rig, rig_stray(rig, 2, FAULT_CAUSE_DISCARD) == 1);
        rig_cut(rig, 2, 0); /* Node 0 no longer receives from node 2, so its frames go to node 1. */
        send_from(raws.fds[1], virtual_mac, rig->network.macs[0], 6);
        expect(&raws, 0, 6);
        send_from(raws.fds[2], virtual_mac, rig->network.macs[0], 7);
        await(rig, rig_dropped(rig, 2, 0, FAULT_CAUSE_CUT) == 1);
        send_from(raws.fds[0], rig->network.macs[0], virtual_mac, 8);
        expect(&raws, 1, 8);
        rig_heal(rig);
        raws_close(&raws);
    }
}

/* This also checks that a device's own address is never learned on another port. */
static void unknown_addresses_are_flooded_to_nodes_with_learned_addresses(void **state)
{
    (void)state;
    struct raws raws;
    raws_open(&raws, 1);
    struct rig *rig = &raws.rig;
    const unsigned char *zero = rig->network.macs[0], *one = rig->network.macs[1];
    send_from(raws.fds[0], zero, silent, 1);
    await(rig, rig_stray(rig, 0, FAULT_CAUSE_DISCARD) == 1);
    send_from(raws.fds[2], virtual_mac, zero, 2);
    expect(&raws, 0, 2);
    send_from(raws.fds[0], zero, silent, 3);
    expect(&raws, 2, 3);
    send_from(raws.fds[2], one, zero, 4); /* This imitates a switching loop. */
    expect(&raws, 0, 4);
    send_from(raws.fds[0], zero, one, 5);
    expect(&raws, 1, 5);
    send_from(raws.fds[0], zero, (const unsigned char *)PACKET_OUTSIDE_MAC, 6);
    await(rig, rig_stray(rig, 0, FAULT_CAUSE_DISCARD) == 2);
    raws_close(&raws);
}

static int open_for(struct rig *rig, unsigned node, uint16_t ethertype)
{
    int on = 1;
    network_enter(&rig->network, node);
    struct sockaddr_ll address = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(ethertype),
                                  .sll_ifindex = (int)if_nametoindex("eth0")};
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, htons(ethertype));
    network_leave(&rig->network);
    setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on));
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

/* A reject replies only on behalf of a node that is known to own the address. */
static void a_flooded_frame_gets_no_reject_reply(void **state)
{
    (void)state;
    struct packet packet;
    struct raws raws;
    unsigned char answer[128];
    raws_open(&raws, 1);
    struct rig *rig = &raws.rig;
    struct ruleset_fault reject = {.name = "no", .type = RULESET_REJECT};
    reject.reject.probability_ppb = RULESET_PROBABILITY_MAX;
    rig_add_fault(rig, 0, 2, reject);
    int fd = open_for(rig, 0, ETH_P_IP);
    send_from(raws.fds[2], virtual_mac, rig->network.macs[0], 1);
    expect(&raws, 0, 1);
    packet_start(&packet);
    packet_ipv4(&packet, IPPROTO_TCP, 0);
    packet_tcp(&packet, TH_SYN, 0);
    packet_lengths(&packet);
    memcpy(packet.bytes, silent, 6);
    assert_int_equal(send(fd, packet.bytes, packet.length, 0), packet.length);
    await(rig, rig_touched(rig, "no") == 1);
    rig_turn_for(rig, 5 * NS_PER_MS);
    assert_int_equal(recv(fd, answer, sizeof(answer), 0), -1);
    memcpy(packet.bytes, virtual_mac, 6);
    assert_int_equal(send(fd, packet.bytes, packet.length, 0), packet.length);
    await(rig, recv(fd, answer, sizeof(answer), 0) > 0);
    close(fd);
    raws_close(&raws);
}

static void send_arp(int fd, const unsigned char *mac, unsigned char from, unsigned char of)
{
    unsigned char frame[42] = {255, 255, 255, 255, 255, 255, 0, 0, 0, 0, 0,
                               0,   8,   6,   0,   1,   8,   0, 6, 4, 0, 1};
    memcpy(frame + 6, mac, 6);
    memcpy(frame + 22, mac, 6);
    memcpy(frame + 28, (unsigned char[]){10, 77, 0, from}, 4);
    memcpy(frame + 38, (unsigned char[]){10, 77, 0, of}, 4);
    assert_int_equal(send(fd, frame, sizeof(frame), 0), sizeof(frame));
}

/* Sends an ARP request for node 1's address from node 0, and checks that the reply names `mac`. */
static void expect_reply(struct rig *rig, int fd, const unsigned char *mac)
{
    unsigned char answer[64];
    send_arp(fd, rig->network.macs[0], 1, 2);
    do
        await(rig, recv(fd, answer, sizeof(answer), 0) >= 42);
    while (answer[21] != 2);
    assert_memory_equal(answer + 22, mac, 6);
}

/* A node that has claimed another's IP address may release it silently. The nodes therefore answer
 * for themselves, and severd answers only if a cut separates the querier from one of them. */
static void arp_for_a_moved_address_is_proxied_only_across_a_cut(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, (struct rig_options){.nodes = 3, .quiet = true});
    int querier = open_for(&rig, 0, ETH_P_ARP), other = open_for(&rig, 2, ETH_P_ARP);
    const unsigned char *one = rig.network.macs[1], *two = rig.network.macs[2];
    expect_reply(&rig, querier, one);
    assert_int_equal(rig_units(&rig, 0, 1), 0);
    send_arp(other, two, 2, 2); /* This is a gratuitous ARP. */
    await(&rig, rig_units(&rig, 2, 0) == 1);
    expect_reply(&rig, querier, one); /* Node 1 replies itself. */
    assert_int_equal(rig_units(&rig, 0, 1), 1);
    assert_int_equal(rig_units(&rig, 0, 2), 1);
    rig_cut(&rig, 1, 0);
    expect_reply(&rig, querier, two);
    rig_heal(&rig);
    rig_cut(&rig, 2, 0);
    expect_reply(&rig, querier, one);
    rig_heal(&rig);
    rig_cut(&rig, 0, 1);
    expect_reply(&rig, querier, one); /* Node 1 made the most recent claim. */
    rig_heal(&rig);
    assert_int_equal(rig_units(&rig, 0, 1), 1);
    send_arp(other, virtual_mac, 2, 2);
    await(&rig, rig_units(&rig, 2, 0) == 2);
    rig_cut(&rig, 1, 0);
    expect_reply(&rig, querier, virtual_mac);
    rig_remove_port(&rig, 2); /* The claimant is removed. */
    expect_reply(&rig, querier, one);
    close(querier);
    close(other);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(learned_addresses_expire_and_are_evicted),
        cmocka_unit_test(frames_go_to_the_port_that_last_used_their_address),
        cmocka_unit_test(unknown_addresses_are_flooded_to_nodes_with_learned_addresses),
        cmocka_unit_test(a_flooded_frame_gets_no_reject_reply),
        cmocka_unit_test(arp_for_a_moved_address_is_proxied_only_across_a_cut),
    };
    return cmocka_run_group_tests_name("learned", tests, NULL, NULL);
}
