/* Tests which ARP and NDP packets are answered. test_kernel.c checks that the replies match the
 * kernel's. */
#include "tests/unit/proxy/packet/packets.h"

#include <net/if_arp.h>
#include <netinet/if_ether.h>
#include <stdio.h>
#include <stdlib.h>

#include "proxy/packet/checksum.h"
#include "proxy/packet/neighbour.h"

static const unsigned char mac_one[6] = {2, 0, 0, 0, 0, 1}, mac_two[6] = {2, 0, 0, 0, 0, 2};
static struct packet packet;
static unsigned char answer[NEIGHBOUR_RESPONSE_MAX];

/* Resolves the addresses of nodes 1 and 2. */
static const unsigned char *look_up(const void *context, const unsigned char *address,
                                    uint32_t size)
{
    static const unsigned char ipv4[] = {10, 77, 0}, ipv6[15] = {0xfd, 0x77};
    assert_ptr_equal(context, &packet);
    if (size == 4 ? memcmp(address, ipv4, 3) != 0 : memcmp(address, ipv6, 15) != 0)
        return NULL;
    unsigned last = address[size - 1];
    return last == 1 ? mac_one : last == 2 ? mac_two : NULL;
}

/* Builds the reply from a copy of the exact size, so that sanitizers detect overruns. */
static uint32_t respond_to_prefix(uint32_t length)
{
    unsigned char *copy = malloc(length ? length : 1);
    assert_non_null(copy);
    memcpy(copy, packet.bytes, length);
    memset(answer, 0xee, sizeof(answer));
    uint32_t size = neighbour_response(copy, length, look_up, &packet, answer);
    free(copy);
    return size;
}

static uint32_t respond(void)
{
    return respond_to_prefix(packet.length);
}

static struct ether_arp *make_arp(uint16_t operation, const char *sender, const char *target)
{
    struct ether_arp arp = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
                                       .ar_pro = htons(ETH_P_IP),
                                       .ar_hln = 6,
                                       .ar_pln = 4,
                                       .ar_op = htons(operation)}};
    packet_start(&packet);
    memset(packet.bytes, 0xff, 6);
    packet_type(&packet, ETH_P_ARP);
    memcpy(arp.arp_sha, mac_one, 6);
    inet_pton(AF_INET, sender, arp.arp_spa);
    inet_pton(AF_INET, target, arp.arp_tpa);
    return packet_append(&packet, &arp, sizeof(arp));
}

static void arp_requests_are_answered(void **state)
{
    (void)state;
    static const unsigned char expected[] = {2,  0,  0, 0, 0, 1, 2, 0, 0, 0, 0,  2,  8, 6,
                                             0,  1,  8, 0, 6, 4, 0, 2, 2, 0, 0,  0,  0, 2,
                                             10, 77, 0, 2, 2, 0, 0, 0, 0, 1, 10, 77, 0, 1};
    make_arp(ARPOP_REQUEST, "10.77.0.1", "10.77.0.2");
    assert_int_equal(respond(), sizeof(expected));
    assert_memory_equal(answer, expected, sizeof(expected));
    memcpy(packet.bytes, mac_two, 6); /* A unicast request checks that a host is still reachable. */
    packet_payload(&packet, 18, 0);   /* padding */
    assert_int_equal(respond(), sizeof(expected));
    assert_memory_equal(answer, expected, sizeof(expected));
    for (uint32_t length = 0; length < 42; length++)
        assert_int_equal(respond_to_prefix(length), 0);
}

static void only_valid_arp_requests_for_another_node_are_answered(void **state)
{
    (void)state;
    static const struct {
        uint16_t operation;
        const char *sender, *target;
    } cases[] = {
        {ARPOP_REPLY, "10.77.0.1", "10.77.0.2"},   /* a reply */
        {ARPOP_REPLY, "10.77.0.1", "10.77.0.1"},   /* a gratuitous reply */
        {ARPOP_REQUEST, "10.77.0.1", "10.77.0.1"}, /* an announcement */
        {ARPOP_REQUEST, "0.0.0.0", "10.77.0.1"},   /* a probe for the node's own address */
        {ARPOP_REQUEST, "0.0.0.0", "10.77.0.2"},   /* a probe that the owner must answer */
        {ARPOP_REQUEST, "10.77.0.9", "10.77.0.1"}, /* a request for the node's own address */
        {ARPOP_REQUEST, "10.77.0.1", "10.77.0.3"}, /* an unknown address */
        {ARPOP_REQUEST, "10.77.0.1", "10.78.0.2"}, {ARPOP_RREQUEST, "10.77.0.1", "10.77.0.2"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        make_arp(cases[i].operation, cases[i].sender, cases[i].target);
        if (respond())
            fail_msg("case %zu is answered", i);
    }
    for (uint32_t i = 0; i < 6; i++) { /* Corrupt the hardware and protocol types and sizes. */
        make_arp(ARPOP_REQUEST, "10.77.0.1", "10.77.0.2");
        packet.bytes[14 + i] ^= 1;
        assert_int_equal(respond(), 0);
    }
    make_arp(ARPOP_REQUEST, "10.77.0.1", "10.77.0.2");
    packet.bytes[6] |= 1; /* A multicast source is invalid. */
    assert_int_equal(respond(), 0);
}

static void finish_solicitation(void)
{
    struct frame frame;
    frame_parse(packet.bytes, packet.length, &frame);
    checksum_repair(packet.bytes, &frame);
}

static struct ip6_hdr *make_solicitation(const char *source, const char *target)
{
    struct nd_neighbor_solicit message = {.nd_ns_type = ND_NEIGHBOR_SOLICIT};
    unsigned char option[8] = {ND_OPT_SOURCE_LINKADDR, 1, 2, 0, 0, 0, 0, 1};
    packet_start(&packet);
    memcpy(packet.bytes, (unsigned char[]){0x33, 0x33, 0xff, 0, 0, 2}, 6);
    struct ip6_hdr *ip = packet_ipv6(&packet, IPPROTO_ICMPV6);
    ip->ip6_hlim = 255;
    inet_pton(AF_INET6, source, &ip->ip6_src);
    inet_pton(AF_INET6, "ff02::1:ff00:2", &ip->ip6_dst);
    inet_pton(AF_INET6, target, &message.nd_ns_target);
    packet_append(&packet, &message, sizeof(message));
    packet_append(&packet, option, sizeof(option));
    packet_lengths(&packet);
    finish_solicitation();
    return ip;
}

static void solicitations_are_answered(void **state)
{
    (void)state;
    make_solicitation("fd77::1", "fd77::2");
    assert_int_equal(respond(), 14 + 40 + 32);
    assert_memory_equal(answer, mac_one, 6);
    assert_memory_equal(answer + 6, mac_two, 6);
    assert_memory_equal(answer + 12, "\x86\xdd\x60\0\0\0\0\x20\x3a\xff", 10);
    assert_memory_equal(answer + 22, packet.bytes + 62, 16); /* The source is the target address. */
    assert_memory_equal(answer + 38, packet.bytes + 22, 16);
    assert_memory_equal(answer + 54, "\x88\0", 2);
    assert_memory_equal(answer + 58, "\x60\0\0\0", 4); /* solicited, override, no router */
    assert_memory_equal(answer + 62, packet.bytes + 62, 16);
    assert_memory_equal(answer + 78, "\x02\x01", 2);
    assert_memory_equal(answer + 80, mac_two, 6);
    assert_true(packet_transport_is_right(answer, 14, 54, sizeof(answer), IPPROTO_ICMPV6));
    for (uint32_t length = 0; length < packet.length; length++)
        assert_int_equal(respond_to_prefix(length), 0);
}

static void invalid_and_unknown_solicitations_are_not_answered(void **state)
{
    (void)state;
    make_solicitation("::", "fd77::2"); /* duplicate address detection */
    assert_int_equal(respond(), 0);
    make_solicitation("fd77::1", "fd77::1"); /* the node's own address */
    assert_int_equal(respond(), 0);
    make_solicitation("fd77::1", "fd77::3"); /* an unknown address */
    assert_int_equal(respond(), 0);
    make_solicitation("ff02::1", "fd77::2"); /* a multicast source */
    assert_int_equal(respond(), 0);
    make_solicitation("fd77::1", "ff77::2"); /* a multicast target */
    assert_int_equal(respond(), 0);
    /* a packet that has crossed a router */
    make_solicitation("fd77::1", "fd77::2")->ip6_hlim = 254;
    assert_int_equal(respond(), 0);
    static const uint32_t offsets[] = {54, 55, 56, 70}; /* type, code, checksum, target */
    for (size_t i = 0; i < 4; i++) {
        make_solicitation("fd77::1", "fd77::2");
        packet.bytes[offsets[i]] ^= 1;
        if (i < 2)
            finish_solicitation();
        assert_int_equal(respond(), 0);
    }
}

/* severd does not know which nodes belong to a VLAN. */
static void vlan_tagged_requests_are_not_answered(void **state)
{
    (void)state;
    make_arp(ARPOP_REQUEST, "10.77.0.1", "10.77.0.2");
    memmove(packet.bytes + 16, packet.bytes + 12, packet.length - 12);
    memcpy(packet.bytes + 12, "\x81\x00\x00\x05", 4);
    packet.length += 4;
    assert_int_equal(respond(), 0);
}

/* Formats the packet's claim, or returns "" if it has none. It parses a copy of the exact size. */
static const char *claim_of(uint32_t length)
{
    static char text[128];
    char address[INET6_ADDRSTRLEN];
    struct neighbour_claim claim;
    unsigned char *copy = malloc(length ? length : 1);
    assert_non_null(copy);
    memcpy(copy, packet.bytes, length);
    text[0] = '\0';
    if (neighbour_read_claim(copy, length, &claim))
        snprintf(text, sizeof(text), "%s %u",
                 inet_ntop(claim.size == 4 ? AF_INET : AF_INET6, claim.address, address,
                           sizeof(address)),
                 claim.mac[5]);
    free(copy);
    return text;
}

static void address_claims_are_read_from_arp_and_ndp(void **state)
{
    (void)state;
    make_arp(ARPOP_REQUEST, "10.77.0.9", "10.77.0.2");
    assert_string_equal(claim_of(packet.length), "10.77.0.9 1");
    for (uint32_t length = 0; length < packet.length; length++)
        assert_string_equal(claim_of(length), "");
    make_arp(ARPOP_REPLY, "10.77.0.8", "10.77.0.8");
    assert_string_equal(claim_of(packet.length), "10.77.0.8 1");
    make_arp(ARPOP_REQUEST, "0.0.0.0", "10.77.0.2"); /* A probe claims no address. */
    assert_string_equal(claim_of(packet.length), "");
    make_solicitation("fd77::9", "fd77::2");
    assert_string_equal(claim_of(packet.length), "fd77::9 1");
    packet.bytes[78] = ND_OPT_MTU; /* Replace the link-layer address option. */
    finish_solicitation();
    assert_string_equal(claim_of(packet.length), "");
    make_solicitation("fd77::9", "fd77::2");
    packet.bytes[54] = ND_NEIGHBOR_ADVERT;
    packet.bytes[78] = ND_OPT_TARGET_LINKADDR;
    finish_solicitation();
    assert_string_equal(claim_of(packet.length), "fd77::2 1");
    for (uint32_t length = 0; length < packet.length; length++)
        assert_string_equal(claim_of(length), "");
    packet.bytes[60] ^= 1; /* This invalidates the checksum. */
    assert_string_equal(claim_of(packet.length), "");
}

static void a_link_local_address_is_derived_from_the_mac(void **state)
{
    (void)state;
    unsigned char address[16], expected[16];
    neighbour_link_local((const unsigned char[]){0x02, 0x77, 0x01, 0x02, 0x03, 0x04}, address);
    inet_pton(AF_INET6, "fe80::77:1ff:fe02:304", expected);
    assert_memory_equal(address, expected, 16);
}

static bool resolves(void)
{
    return neighbour_is_resolution(packet.bytes, packet.length);
}

static void announcements_do_not_count_as_address_resolution(void **state)
{
    (void)state;
    for (uint16_t operation = ARPOP_REQUEST; operation <= ARPOP_REPLY; operation++) {
        make_arp(operation, "10.77.0.1", "10.77.0.2");
        assert_true(resolves());
        packet.length--;
        assert_false(resolves());
        make_arp(operation, "10.77.0.1", "10.77.0.1");
        assert_false(resolves());
    }
    make_solicitation("fd77::1", "fd77::2")->ip6_nxt = IPPROTO_UDP;
    assert_false(resolves());
    make_solicitation("fd77::1", "fd77::2");
    assert_true(resolves());
    assert_false(neighbour_is_resolution(packet.bytes, packet.transport));
    packet.bytes[packet.transport] = ND_NEIGHBOR_ADVERT;
    assert_false(resolves());
    memcpy(packet.bytes, mac_two, 6);
    assert_true(resolves());
    packet.bytes[packet.transport] = ICMP6_ECHO_REQUEST;
    assert_false(resolves());
}

static bool is_control_traffic(void)
{
    packet_lengths(&packet);
    return neighbour_is_control_traffic(packet.bytes, packet.length);
}

static void igmp_mld_and_router_solicitations_are_control_traffic(void **state)
{
    (void)state;
    for (unsigned type = 0; type < 256; type++) {
        packet_start(&packet);
        packet.bytes[0] = 0x33;
        packet_ipv6(&packet, IPPROTO_HOPOPTS);
        packet_extension(&packet, IPPROTO_ICMPV6, 8);
        packet_append(&packet, (unsigned char[8]){(unsigned char)type}, 8);
        assert_int_equal(is_control_traffic(),
                         type == MLD_LISTENER_QUERY || type == MLD_LISTENER_REPORT ||
                             type == MLD_LISTENER_REDUCTION || type == ND_ROUTER_SOLICIT ||
                             type == 143 /* MLDv2 */);
    }
    for (int protocol = 0; protocol < 256; protocol++) {
        packet_start(&packet);
        packet.bytes[0] = 1;
        packet_ipv4(&packet, protocol, 4);
        packet_payload(&packet, 20, 0);
        assert_int_equal(is_control_traffic(), protocol == IPPROTO_IGMP);
        packet.bytes[0] = 2; /* Make the destination unicast. */
        assert_false(is_control_traffic());
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arp_requests_are_answered),
        cmocka_unit_test(only_valid_arp_requests_for_another_node_are_answered),
        cmocka_unit_test(solicitations_are_answered),
        cmocka_unit_test(invalid_and_unknown_solicitations_are_not_answered),
        cmocka_unit_test(vlan_tagged_requests_are_not_answered),
        cmocka_unit_test(address_claims_are_read_from_arp_and_ndp),
        cmocka_unit_test(announcements_do_not_count_as_address_resolution),
        cmocka_unit_test(igmp_mld_and_router_solicitations_are_control_traffic),
        cmocka_unit_test(a_link_local_address_is_derived_from_the_mac),
    };
    return cmocka_run_group_tests_name("proxy/packet/neighbour", tests, NULL, NULL);
}
