#include "tests/unit/proxy/packet/packets.h"

#include <stdlib.h>

#include "proxy/base/random.h"
#include "proxy/io/extensions.h"
#include "proxy/packet/frame.h"

/* Parses a copy of the exact size, so that sanitizers detect overruns. */
static struct frame parse(const unsigned char *bytes, uint32_t length)
{
    struct frame frame;
    unsigned char *copy = malloc(length ? length : 1);
    assert_non_null(copy);
    memcpy(copy, bytes, length);
    frame_parse(copy, length, &frame);
    free(copy);
    return frame;
}

static struct frame parse_packet(const struct packet *packet)
{
    return parse(packet->bytes, packet->length);
}

static struct packet packet;

static void ipv4_tcp_and_udp_headers_are_located(void **state)
{
    (void)state;
    packet_start(&packet);
    packet_ipv4(&packet, IPPROTO_TCP, 0);
    packet_tcp(&packet, TH_ACK, 12);
    packet_payload(&packet, 10, 0);
    packet_lengths(&packet);
    packet_payload(&packet, 6, 0); /* padding of a short frame */
    struct frame frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_IPV4);
    assert_int_equal(frame.ethertype, ETH_P_IP);
    assert_int_equal(frame.network, 14);
    assert_int_equal(frame.network_end, 14 + 20 + 32 + 10);
    assert_int_equal(frame.protocol, IPPROTO_TCP);
    assert_int_equal(frame.transport, 34);
    assert_int_equal(frame.transport_end, frame.network_end);
    assert_int_equal(frame.payload, 66);
    assert_false(frame.fragment || frame.later_fragment || frame.routed);

    packet_start(&packet);
    packet_ipv4(&packet, IPPROTO_UDP, 8);
    struct udphdr *udp = packet_udp(&packet);
    packet_payload(&packet, 20, 0);
    packet_lengths(&packet);
    frame = parse_packet(&packet);
    assert_int_equal(frame.transport, 42);
    assert_int_equal(frame.payload, 50);
    assert_int_equal(frame.transport_end, 70);
    udp->uh_ulen = htons(12); /* The remaining bytes are not part of the datagram. */
    frame = parse_packet(&packet);
    assert_int_equal(frame.transport_end, 54);
    assert_int_equal(frame.network_end, 70);
    static const uint16_t wrong[] = {0, 7, 29, 65535};
    for (size_t i = 0; i < 4; i++) {
        udp->uh_ulen = htons(wrong[i]);
        frame = parse_packet(&packet);
        assert_int_equal(frame.kind, FRAME_IPV4);
        assert_int_equal(frame.transport, 42);
        assert_int_equal(frame.payload, 0);
    }
}

static void up_to_two_vlan_tags_are_skipped(void **state)
{
    (void)state;
    for (unsigned tags = 0; tags <= 3; tags++) {
        packet_start(&packet);
        for (unsigned i = tags; i > 0; i--)
            packet_tag(&packet, i > 1 ? ETH_P_8021AD : ETH_P_8021Q, 5);
        packet_ipv6(&packet, IPPROTO_UDP);
        packet_udp(&packet);
        packet_lengths(&packet);
        struct frame frame = parse_packet(&packet);
        assert_int_equal(frame.kind, tags <= FRAME_TAGS_MAX ? FRAME_IPV6 : FRAME_NOT_IP);
        assert_int_equal(frame.network, 14 + 4 * (tags < 3 ? tags : 2));
        if (tags < 3)
            assert_int_equal(frame.payload, frame.network + 48);
    }
}

static void ipv6_extension_headers_are_skipped(void **state)
{
    (void)state;
    packet_start(&packet);
    packet_ipv6(&packet, IPPROTO_HOPOPTS);
    packet_extension(&packet, IPPROTO_DSTOPTS, 16);
    packet_extension(&packet, IPPROTO_ROUTING, 8);
    unsigned char *routing = packet_extension(&packet, IPPROTO_AH, 24);
    packet_extension(&packet, IPPROTO_FRAGMENT, 24)[1] = 4; /* AH's length is in words, minus 2. */
    packet_extension(&packet, IPPROTO_ICMPV6, 8);           /* an atomic fragment (RFC 6946) */
    packet_payload(&packet, 9, 0);
    packet_lengths(&packet);
    struct frame frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_IPV6);
    assert_int_equal(frame.protocol, IPPROTO_ICMPV6);
    assert_int_equal(frame.transport, packet.transport);
    assert_int_equal(frame.payload, packet.transport + 8);
    assert_int_equal(frame.network_end, packet.length);
    assert_false(frame.fragment || frame.routed);
    routing[3] = 1;
    assert_true(parse_packet(&packet).routed);
    routing[1] = 200; /* The header now extends beyond the packet. */
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);

    packet_start(&packet);
    packet_ipv6(&packet, IPPROTO_DSTOPTS);
    for (int i = 0; i < EXTENSIONS_MAX; i++)
        packet_extension(&packet, IPPROTO_DSTOPTS, 8);
    packet_extension(&packet, IPPROTO_UDP, 8);
    packet_udp(&packet);
    packet_lengths(&packet);
    frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_IPV6);
    assert_int_equal(frame.transport, 0); /* There is one extension header too many. */
}

static void ip_fragments_are_detected(void **state)
{
    (void)state;
    static const struct {
        uint16_t ipv4, ipv6;
        bool fragment, later;
    } cases[] = {{0, 0, false, false},
                 {0x4000, 0x0006, false, false}, /* don't fragment; reserved bits */
                 {0x2000, 0x0001, true, false},
                 {0x2001, 0x0009, true, true},
                 {0x1fff, 0xfff8, true, true}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        packet_start(&packet);
        packet_ipv4(&packet, IPPROTO_UDP, 0)->ip_off = htons(cases[i].ipv4);
        packet_udp(&packet)->uh_ulen = htons(1000);
        packet_payload(&packet, 16, 0);
        uint16_t total = htons((uint16_t)(packet.length - packet.network));
        memcpy(packet.bytes + packet.network + 2, &total, 2);
        struct frame frame = parse_packet(&packet);
        assert_int_equal(frame.fragment, cases[i].fragment);
        assert_int_equal(frame.later_fragment, cases[i].later);
        assert_int_equal(frame.transport, cases[i].later ? 0 : 34);
        assert_int_equal(frame.payload, cases[i].fragment && !cases[i].later ? 42 : 0);

        packet_start(&packet);
        packet_ipv6(&packet, IPPROTO_FRAGMENT);
        uint16_t word = htons(cases[i].ipv6);
        memcpy(packet_extension(&packet, IPPROTO_TCP, 8) + 2, &word, 2);
        packet_tcp(&packet, TH_ACK, 0);
        packet_lengths(&packet);
        frame = parse_packet(&packet);
        assert_int_equal(frame.kind, FRAME_IPV6);
        assert_int_equal(frame.protocol, IPPROTO_TCP);
        assert_int_equal(frame.fragment, cases[i].fragment);
        assert_int_equal(frame.later_fragment, cases[i].later);
        assert_int_equal(frame.transport, cases[i].later ? 0 : 62);
    }
}

static void non_ip_and_malformed_frames_are_classified(void **state)
{
    (void)state;
    packet_start(&packet);
    packet_type(&packet, ETH_P_ARP);
    struct frame frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_NOT_IP);
    assert_int_equal(frame.ethertype, ETH_P_ARP);
    for (uint32_t length = 0; length < 14; length++)
        assert_int_equal(parse(packet.bytes, length).kind, FRAME_BROKEN);

    packet_start(&packet);
    struct ip *ip = packet_ipv4(&packet, IPPROTO_TCP, 0);
    packet_tcp(&packet, TH_ACK, 0)->th_off = 4;
    packet_lengths(&packet);
    frame = parse_packet(&packet);
    assert_int_equal(frame.transport, 34);
    assert_int_equal(frame.payload, 0); /* The TCP data offset is below the minimum. */
    for (uint32_t length = 14; length < packet.length; length++)
        assert_int_equal(parse(packet.bytes, length).kind, FRAME_BROKEN);
    ip->ip_len = htons(39); /* This is too short for a TCP header. */
    frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_IPV4);
    assert_int_equal(frame.transport, 0);
    ip->ip_len = htons(19);
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);
    ip->ip_len = htons(0);
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);
    ip->ip_len = htons(40);
    ip->ip_hl = 4;
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);
    ip->ip_hl = 11;
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);
    ip->ip_hl = 5;
    ip->ip_v = 6;
    assert_int_equal(parse_packet(&packet).kind, FRAME_BROKEN);

    packet_start(&packet);
    packet_ipv6(&packet, IPPROTO_NONE);
    frame = parse_packet(&packet);
    assert_int_equal(frame.kind, FRAME_IPV6);
    assert_int_equal(frame.transport, 0);
    for (uint32_t length = 14; length < packet.length; length++)
        assert_int_equal(parse(packet.bytes, length).kind, FRAME_BROKEN);
}

/* This parses random header chains with flipped bits. Sanitizers detect any read beyond the
 * frame. */
static void offsets_of_random_frames_stay_in_bounds(void **state)
{
    (void)state;
    struct random_stream random = {.key = 3};
    for (int round = 0; round < 200000; round++) {
        packet_start(&packet);
        if (round % 2)
            packet_ipv4(&packet, IPPROTO_TCP, (unsigned)(random_next(&random) % 11) * 4);
        else
            packet_ipv6(&packet, IPPROTO_HOPOPTS);
        for (int i = 0; i < 4; i++)
            packet_extension(&packet, "\x00\x2b\x2c\x33\x3c\x06\x11\x3a"[random_next(&random) % 8],
                             8 + (unsigned)(random_next(&random) % 3) * 8);
        packet_lengths(&packet);
        for (uint64_t i = random_next(&random) % 4; i > 0; i--)
            packet.bytes[random_next(&random) % packet.length] ^= (unsigned char)(1u << (i % 8));
        uint32_t length = packet.length - (random_next(&random) % 4 ? 0 : 5);
        struct frame frame = parse(packet.bytes, length);
        assert_compare(frame.network, <=, length);
        if (frame_is_ip(&frame))
            assert_in_range(frame.network_end, frame.network + 20, length);
        if (frame.transport)
            assert_in_range(frame.transport, frame.network + 20, frame.network_end);
        if (frame.payload)
            assert_in_range(frame.payload, frame.transport + 8, frame.transport_end);
        assert_compare(frame.transport_end, <=, frame.network_end);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ipv4_tcp_and_udp_headers_are_located),
        cmocka_unit_test(up_to_two_vlan_tags_are_skipped),
        cmocka_unit_test(ipv6_extension_headers_are_skipped),
        cmocka_unit_test(ip_fragments_are_detected),
        cmocka_unit_test(non_ip_and_malformed_frames_are_classified),
        cmocka_unit_test(offsets_of_random_frames_stay_in_bounds),
    };
    return cmocka_run_group_tests_name("proxy/packet/frame", tests, NULL, NULL);
}
