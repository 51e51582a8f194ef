#include "tests/unit/proxy/packet/packets.h"

#include "proxy/base/internet_checksum.h"
#include "proxy/base/random.h"
#include "proxy/packet/checksum.h"

static struct packet packet;

static bool checksums_are_valid(void)
{
    if (packet.version == 4 && !packet_ipv4_header_is_right(packet.bytes + packet.network))
        return false;
    return packet_transport_is_right(packet.bytes, packet.network, packet.transport, packet.length,
                                     packet.protocol);
}

static bool repair(void)
{
    struct frame frame;
    frame_parse(packet.bytes, packet.length, &frame);
    return checksum_repair(packet.bytes, &frame);
}

/* Starts a packet with an Ethernet header, a VLAN tag half of the time, and an IP header. */
static void start(struct random_stream *random, int version, int protocol)
{
    packet_start(&packet);
    if (random_next(random) % 2)
        packet_tag(&packet, ETH_P_8021Q, 7);
    if (version == 4) {
        packet_ipv4(&packet, protocol, (unsigned)(random_next(random) % 11) * 4);
    } else if (random_next(random) % 2) {
        packet_ipv6(&packet, IPPROTO_DSTOPTS);
        packet_extension(&packet, protocol, 16);
    } else {
        packet_ipv6(&packet, protocol);
    }
}

static void make_random(struct random_stream *random)
{
    static const int protocols[2][4] = {{IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP, IPPROTO_IGMP},
                                        {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMPV6, IPPROTO_UDP}};
    int version = random_next(random) % 2 ? 4 : 6;
    int protocol = protocols[version == 6][random_next(random) % 4];
    start(random, version, protocol);
    if (protocol == IPPROTO_TCP)
        packet_tcp(&packet, TH_ACK, (unsigned)(random_next(random) % 11) * 4);
    else if (protocol == IPPROTO_UDP)
        packet_udp(&packet)->uh_sum = 1;
    else
        packet_payload(&packet, 8, 9);
    packet_payload(&packet, (uint32_t)(random_next(random) % 2000), (unsigned)random->sequence);
    packet_lengths(&packet);
}

static void checksums_of_modified_packets_are_repaired(void **state)
{
    (void)state;
    struct random_stream random = {.key = 4};
    for (int round = 0; round < 3000; round++) {
        make_random(&random);
        assert_true(repair());
        assert_true(checksums_are_valid());
        packet.bytes[packet.length - 1] ^= 0x10;
        assert_false(checksums_are_valid());
        assert_true(repair());
        assert_true(checksums_are_valid());
    }
}

static void offloaded_checksums_are_completed(void **state)
{
    (void)state;
    struct random_stream random = {.key = 5};
    for (int round = 0; round < 3000; round++) {
        bool udp = round % 2;
        start(&random, round & 2 ? 4 : 6, udp ? IPPROTO_UDP : IPPROTO_TCP);
        if (udp)
            packet_udp(&packet);
        else
            packet_tcp(&packet, TH_ACK, 0);
        packet_payload(&packet, (uint32_t)(random_next(&random) % 1400), (unsigned)round);
        packet_lengths(&packet);
        uint32_t offset = packet.transport + (udp ? 6 : 16);
        struct frame frame;
        frame_parse(packet.bytes, packet.length, &frame);
        checksum_repair(packet.bytes, &frame); /* This sets the IPv4 header checksum. */
        uint32_t sum = packet.version == 4 ? packet_sum(0, packet.bytes + packet.network + 12, 8)
                                           : packet_sum(0, packet.bytes + packet.network + 8, 32);
        sum += (uint32_t)packet.protocol + packet.length - packet.transport;
        sum = (sum & 0xffff) + (sum >> 16);
        uint16_t partial = htons((uint16_t)((sum & 0xffff) + (sum >> 16)));
        memcpy(packet.bytes + offset, &partial, 2);
        assert_int_equal(internet_checksum_fold(checksum_pseudo_header(
                             packet.bytes, &frame, packet.length - packet.transport)),
                         partial);
        struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                                        .csum_start = (uint16_t)packet.transport,
                                        .csum_offset = udp ? 6 : 16};
        assert_true(checksum_complete(&header, packet.bytes, packet.length));
        assert_int_equal(header.flags, 0);
        assert_true(checksums_are_valid());
        struct packet before = packet;
        /* A second call must change nothing. */
        assert_true(checksum_complete(&header, packet.bytes, packet.length));
        assert_memory_equal(packet.bytes, before.bytes, packet.length);
    }
}

static void a_checksum_offset_outside_the_frame_is_refused(void **state)
{
    (void)state;
    unsigned char bytes[40] = {0}, before[40] = {0};
    static const uint16_t offsets[][2] = {{39, 0}, {38, 1}, {0, 39}, {65535, 65535}, {40, 0}};
    for (size_t i = 0; i < sizeof(offsets) / sizeof(offsets[0]); i++) {
        struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM,
                                        .csum_start = offsets[i][0],
                                        .csum_offset = offsets[i][1]};
        assert_false(checksum_complete(&header, bytes, sizeof(bytes)));
        assert_int_equal(header.flags, 0);
        assert_memory_equal(bytes, before, sizeof(bytes));
    }
    struct virtio_net_hdr header = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .csum_start = 38};
    assert_true(checksum_complete(&header, bytes, sizeof(bytes)));
}

/* In UDP, 0 means that there is no checksum. */
static void a_zero_checksum_is_sent_as_all_ones(void **state)
{
    (void)state;
    packet_start(&packet);
    packet_ipv4(&packet, IPPROTO_UDP, 0);
    struct udphdr *udp = packet_udp(&packet);
    packet_payload(&packet, 2, 0);
    packet_lengths(&packet);
    udp->uh_sum = 1;
    memset(packet.bytes + packet.length - 2, 0, 2);
    repair();
    uint16_t sum = udp->uh_sum;
    memcpy(packet.bytes + packet.length - 2, &sum, 2); /* This makes the sum all ones. */
    repair();
    assert_int_equal(udp->uh_sum, 0xffff);
    assert_true(checksums_are_valid());
}

static void absent_and_uncomputable_checksums_are_unchanged(void **state)
{
    (void)state;
    struct packet before;
    packet_start(&packet); /* A datagram without a checksum does not get one. */
    packet_ipv4(&packet, IPPROTO_UDP, 0);
    struct udphdr *udp = packet_udp(&packet);
    packet_lengths(&packet);
    assert_true(repair());
    assert_int_equal(udp->uh_sum, 0);
    assert_true(packet_ipv4_header_is_right(packet.bytes + packet.network));

    packet_start(&packet); /* A fragment's transport header is unchanged. */
    packet_ipv4(&packet, IPPROTO_UDP, 0)->ip_off = htons(0x2000);
    packet_udp(&packet)->uh_sum = 0x1234;
    packet_lengths(&packet);
    before = packet;
    assert_true(repair());
    assert_true(packet_ipv4_header_is_right(packet.bytes + packet.network));
    assert_memory_equal(packet.bytes + packet.transport, before.bytes + packet.transport, 8);

    packet_start(&packet); /* A routing header hides the final destination. */
    packet_ipv6(&packet, IPPROTO_ROUTING);
    packet_extension(&packet, IPPROTO_TCP, 24)[3] = 1;
    packet_tcp(&packet, TH_ACK, 0)->th_sum = 0x1234;
    packet_lengths(&packet);
    before = packet;
    assert_true(repair());
    assert_memory_equal(packet.bytes, before.bytes, packet.length);

    packet_start(&packet); /* SCTP's checksum is not supported. */
    packet_ipv6(&packet, 132);
    packet_payload(&packet, 40, 1);
    packet_lengths(&packet);
    before = packet;
    assert_true(repair());
    assert_memory_equal(packet.bytes, before.bytes, packet.length);

    packet_start(&packet);
    packet_type(&packet, ETH_P_ARP);
    packet_payload(&packet, 28, 1);
    before = packet;
    assert_false(repair());
    assert_memory_equal(packet.bytes, before.bytes, packet.length);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(checksums_of_modified_packets_are_repaired),
        cmocka_unit_test(offloaded_checksums_are_completed),
        cmocka_unit_test(a_checksum_offset_outside_the_frame_is_refused),
        cmocka_unit_test(a_zero_checksum_is_sent_as_all_ones),
        cmocka_unit_test(absent_and_uncomputable_checksums_are_unchanged),
    };
    return cmocka_run_group_tests_name("proxy/packet/checksum", tests, NULL, NULL);
}
