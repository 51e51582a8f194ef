#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proxy/base/monotonic.h"
#include "proxy/match/match.h"

static void parse(const char *text, struct address *address)
{
    struct error error = {0};
    if (address_parse(text, address, &error))
        fail_msg("%s", error.message);
}

/* Matches the expression against a datagram with the payload 0, 1, 2, and so on. */
static bool matches(const char *expression, const char *source, const char *destination,
                    uint32_t length)
{
    static unsigned char buffer[IP_HEADER_ROOM + 65536];
    struct match_program *program = NULL;
    struct address from, to;
    struct error error = {0};
    parse(source, &from);
    parse(destination, &to);
    for (uint32_t i = 0; i < length; i++)
        buffer[IP_HEADER_ROOM + i] = (unsigned char)i;
    if (match_compile(expression, &program, &error))
        fail_msg("'%s': %s", expression, error.message);
    bool result = match_datagram(program, &from, &to, buffer + IP_HEADER_ROOM, length);
    match_destroy(program);
    return result;
}

static void expressions_match_datagram_addresses_and_payload(void **state)
{
    (void)state;
    static const struct {
        const char *expression;
        bool ipv4, ipv6;
    } cases[] = {
        {"udp", true, true},
        {"tcp", false, false},
        {"ip", true, false},
        {"ip6", false, true},
        {"dst port 53", true, true},
        {"src port 53", false, false},
        {"portrange 50-60", true, true},
        {"src host 10.0.0.1", true, false},
        {"src host 2001:db8::1", false, true},
        {"dst net 10.0.0.0/8 and not port 54", true, false},
        {"ip6 net 2001:db8::/32", false, true},
        {"less 50", true, false}, /* With headers, the packets have 38 and 58 bytes. */
        {"greater 50", false, true},
        {"len = 38", true, false},
        {"udp[4:2] = 18", true, true}, /* libpcap itself supports udp[] only for IPv4. */
        {"udp[8] = 0 and udp[11] = 3", true, true},
        {"not udp[8] = 0", false, false},
        {"udp[udp[9] + 10] = 3", true, true},
        {"udp[(udp[8]) : 2] = 1000 or udp[0:1]&0xff=9", true, true},
        {"ip6 and udp[8] = 0", false, true},
        {"udp[8] = 0 and src host 10.0.0.1", true, false},
        {"tcp[0:2] = 1000 or udp[8] = 1", false, false},
        {"ip[8] = 64 && ip[9] = 0x11", true, false},
        {"ip6[6] = 17 and ip6[48:2] = 1", false, true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        bool ipv4 = matches(cases[i].expression, "10.0.0.1:1000", "10.0.0.2:53", 10);
        bool ipv6 = matches(cases[i].expression, "[2001:db8::1]:1000", "[2001:db8::2]:53", 10);
        if (ipv4 != cases[i].ipv4 || ipv6 != cases[i].ipv6)
            fail_msg("'%s': %d %d", cases[i].expression, ipv4, ipv6);
    }
}

static void mixed_address_families_are_matched_as_ipv6(void **state)
{
    (void)state;
    assert_true(matches("ip6 dst host 2001:db8::2", "10.0.0.1:1", "[2001:db8::2]:2", 1));
    assert_true(matches("src host ::ffff:a00:1", "10.0.0.1:1", "[2001:db8::2]:2", 1));
    assert_true(matches("ip src host 10.0.0.1", "[::ffff:10.0.0.1]:1", "10.0.0.2:2", 1));
    assert_false(matches("udp", "unix:/x", "10.0.0.2:2", 1));
}

static void empty_and_maximum_size_datagrams_are_matched(void **state)
{
    (void)state;
    assert_true(matches("udp[4:2] = 8", "10.0.0.1:1", "10.0.0.2:2", 0));
    assert_true(matches("len = 65535", "10.0.0.1:1", "10.0.0.2:2", 65507));
    assert_true(matches("udp[65514] = 0xe2", "10.0.0.1:1", "10.0.0.2:2", 65507));
    assert_false(matches("udp[8] = 0", "10.0.0.1:1", "10.0.0.2:2", 0));
    assert_true(matches("ip6", "[::1]:1", "[::1]:2", 65527));
}

/* Writes an IPv6 packet with these extension headers and transport bytes, and returns its
 * length. */
static uint32_t write_ipv6(unsigned char *packet, uint8_t protocol, const char *extensions,
                           size_t extensions_size, const char *transport, size_t size)
{
    memset(packet, 0, 40);
    packet[0] = 0x60;
    packet[5] = (unsigned char)(extensions_size + size);
    packet[6] = protocol;
    packet[23] = packet[39] = 1;
    memcpy(packet + 40, extensions, extensions_size);
    memcpy(packet + 40 + extensions_size, transport, size);
    return (uint32_t)(40 + extensions_size + size);
}

static bool packet_matches(const char *expression, const unsigned char *packet, uint32_t captured,
                           uint32_t length)
{
    struct match_program *program;
    struct error error = {0};
    if (match_compile(expression, &program, &error))
        fail_msg("'%s': %s", expression, error.message);
    bool result = match_packet(program, packet, captured, length);
    match_destroy(program);
    return result;
}

#define TCP(flags) "\x03\xe8\0\x50\0\0\0\0\0\0\0\0\x50" flags "\0\0\0\0\0\0"
#define HAS_SYN "tcp[tcpflags] & tcp-syn != 0"

static void an_expression_matches_ipv4_and_ipv6_alike(void **state)
{
    (void)state;
    static const struct {
        const char *expression;
        bool syn, ack;
    } cases[] = {
        {HAS_SYN, true, false},
        {"not " HAS_SYN, false, true},
        {"tcp[13]&2!=0 and dst port 80", true, false},
        {"(tcp [ tcpflags ] & (tcp-syn|tcp-ack)) == tcp-ack && len > 30", false, true},
        {"tcp[((tcp[12] & 0xf0) >> 2) - 7] = 2 || udp[0] = 3", true, false},
        {"tcp[((tcp[12:1] & 0xf0) >> 2) - 8:4] = 0x50020000", true, false},
        {"tcp[((tcp[12:1] & 0xf0) >> 2):4] = 0x47455420", false, false}, /* "GET " */
        {"udp[0:2] = 1000", false, false},
        {"not udp[0:2] = 1000", true, true},
    };
    static const char *const transports[] = {TCP("\x02"), TCP("\x10")};
    for (int ack = 0; ack < 2; ack++) {
        unsigned char ipv4[40] = {0x45, 0, 0,  40, 0, 0, 0x40, 0, 64, 6,
                                  0,    0, 10, 0,  0, 1, 10,   0, 0,  2};
        unsigned char ipv6[60];
        memcpy(ipv4 + 20, transports[ack], 20);
        write_ipv6(ipv6, 6, "", 0, transports[ack], 20);
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
            bool expected = ack ? cases[i].ack : cases[i].syn;
            if (packet_matches(cases[i].expression, ipv4, 40, 40) != expected ||
                packet_matches(cases[i].expression, ipv6, 60, 60) != expected)
                fail_msg("'%s', %s", cases[i].expression, ack ? "ACK" : "SYN");
        }
        assert_false(
            packet_matches(HAS_SYN, ipv4, 30, 40)); /* The capture ends before the flags. */
        assert_false(packet_matches(HAS_SYN, ipv6, 50, 60));
        assert_false(packet_matches(HAS_SYN, ipv4, 0, 0));
    }
}

/* Extension headers are skipped like IPv4 options. Only the first fragment contains the ports. */
static void ipv6_extension_headers_are_skipped(void **state)
{
    (void)state;
    static const struct {
        uint8_t protocol;
        const char *headers;
        size_t size;
        bool syn, port, fragment;
    } cases[] = {
        {60, "\x06\0\1\4\0\0\0\0", 8, true, true, false},
        {0, "\x2b\0\1\4\0\0\0\0\x06\0\0\0\0\0\0\0", 16, true, true, false},
        {44, "\x06\0\0\1\0\0\0\7", 8, true, true, true},
        {44, "\x06\0\0\x09\0\0\0\7", 8, false, false, true},
        {60, "\x06\x09\1\4\0\0\0\0", 8, false, false, false}, /* This header overruns the packet. */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        unsigned char packet[80];
        uint32_t length =
            write_ipv6(packet, cases[i].protocol, cases[i].headers, cases[i].size, TCP("\x02"), 20);
        if (packet_matches(HAS_SYN, packet, length, length) != cases[i].syn ||
            packet_matches("tcp dst port 80", packet, length, length) != cases[i].port ||
            packet_matches("ip6[6] = 44 or ip proto 1", packet, length, length) !=
                cases[i].fragment ||
            packet_matches("ip6 proto 44", packet, length, length) != cases[i].fragment)
            fail_msg("case %zu", i);
        assert_true(packet_matches("len = 68 or len = 76", packet, length, length));
    }
}

/* `icmp` matches echo and error messages in both IP versions. Other ICMPv6 messages need
 * `icmp6`. */
static void icmp_also_matches_equivalent_icmpv6_messages(void **state)
{
    (void)state;
    static const struct {
        const char *message, *expression;
        bool expected;
    } cases[] = {
        {"\x80\0\0\0\0\0\0", "icmp", true},
        {"\x80\0\0\0\0\0\0", "icmp[icmptype] = icmp-echo", true},
        {"\x80\0\0\0\0\0\0", "icmp and not icmp[0] = 8", false},
        {"\x81\0\0\0\0\0\0", "icmp[icmptype] == icmp-echoreply", true},
        {"\x01\4\0\0\0\0\0", "icmp[icmptype] = icmp-unreach and icmp[icmpcode] = 3", true},
        {"\x02\0\0\0\0\0\5", "icmp[0:2] = 0x304 and icmp[6] = 5", true},
        {"\x03\1\0\0\0\0\0", "icmp[0] = icmp-timxceed and icmp[1] = 1", true},
        {"\x04\1\0\0\0\0\0", "icmp[0:2] = 0x302", true},
        {"\x87\0\0\0\0\0\0", "icmp", false}, /* neighbour discovery */
        {"\x87\0\0\0\0\0\0", "icmp6", true},
        {"\x80\0\0\0\0\0\0", "icmp or icmp6[0] = 129", false}, /* `icmp6` disables translation. */
        {"\x80\0\0\0\0\0\0", "icmp6[icmp6type] = icmp6-echo", true},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        unsigned char packet[48];
        uint32_t length = write_ipv6(packet, 58, "", 0, cases[i].message, 8);
        if (packet_matches(cases[i].expression, packet, length, length) != cases[i].expected)
            fail_msg("'%s', type %u", cases[i].expression, packet[40]);
    }
}

/* libpcap would look these words up in DNS or in a file. */
static void names_are_refused_without_a_lookup(void **state)
{
    (void)state;
    static const char *const names[] = {
        "host example.org",
        "host n1",
        "host 1.2.3.4.5",
        "host 1.2.3.",
        "host 3com.com",
        "net loopback",
        "port domain",
        "host a:2",
        "host dead::1.2.3.4",
        "ip proto \\ospf",
        "host \\tcp",
        "gateway 10.0.0.1",
        "host \xc3\xa9",
        "port 0x35.de",
        "$7",
        "host 10.0.0.1-x",
        "ether proto \\ip",
        "protochain 17",
        "portrange a-b",
        "icmp-nothing",
        "host fe80::1%eth0:x",
        "port 80 or http2",
        "_",
        "0x",
    };
    uint64_t begin_ns = monotonic_now_ns();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct match_program *program = NULL;
        struct error error = {0};
        assert_int_equal(match_compile(names[i], &program, &error), -EINVAL);
        assert_null(program);
        assert_string_not_equal(error.message, "");
    }
    assert_compare(monotonic_now_ns() - begin_ns, <, 5 * NS_PER_S); /* the usual DNS timeout */
    char longest[RULESET_MATCH_MAX];
    memset(longest, 'a', sizeof(longest) - 1);
    longest[sizeof(longest) - 1] = '\0';
    assert_int_equal(match_compile(longest, &(struct match_program *){NULL}, NULL), -EINVAL);
}

static void invalid_expressions_get_libpcap_error_messages(void **state)
{
    (void)state;
    static const char *const wrong[] = {"udp port",
                                        "port 99999",
                                        "(udp",
                                        "host 10.0.0.0/8",
                                        "udp and",
                                        "ip[0:3] = 1",
                                        "tcp[2",
                                        "udp[1]] = 2",
                                        "tcp[1:3] = 1",
                                        "ip and ip6",
                                        "ip6 and ip and tcp[2] = 1",
                                        "icmp and port 53",
                                        "icmp[0] = 8 and tcp",
                                        "tcp and udp[8] = 5",
                                        "udp[8] = 5 and tcp"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct match_program *program = NULL;
        struct error error = {0};
        assert_int_equal(match_compile(wrong[i], &program, &error), -EINVAL);
        assert_null(strstr(error.message, "names are not resolved"));
        assert_string_not_equal(error.message, "");
    }
}

static void link_layer_keywords_are_refused_with_an_explanation(void **state)
{
    (void)state;
    static const char *const wrong[] = {"not arp", "ether host 02:00:00:00:00:01", "vlan 3 and tcp",
                                        "inbound"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct error error = {0};
        assert_int_equal(match_compile(wrong[i], &(struct match_program *){NULL}, &error), -EINVAL);
        assert_non_null(strstr(error.message, "a filter sees only IP packets"));
    }
}

struct set_rig {
    struct ruleset ruleset;
    struct fault_plan *plan;
    struct match_set *set;
};

static int update(struct set_rig *rig, struct error *error)
{
    struct fault_plan *plan;
    struct match_set *set;
    assert_int_equal(fault_plan_create(&rig->ruleset, rig->plan, &plan, NULL), 0);
    int result = match_set_create(&rig->ruleset, plan, rig->set, &set, error);
    if (result) {
        fault_plan_destroy(plan);
        return result;
    }
    match_set_destroy(rig->set);
    fault_plan_destroy(rig->plan);
    rig->set = set;
    rig->plan = plan;
    return 0;
}

static void add(struct set_rig *rig, const char *name, const char *match)
{
    struct ruleset_fault fault = {.type = RULESET_LOSS, .route = "r", .loss = {.every = 1}};
    snprintf(fault.name, sizeof(fault.name), "%s", name);
    snprintf(fault.match, sizeof(fault.match), "%s", match);
    ruleset_add_fault(&rig->ruleset, &fault);
}

static const struct match_program *program_of(const struct set_rig *rig, const char *name)
{
    return match_set_find(rig->set, fault_plan_fault_slot(rig->plan, name, NULL));
}

static void unchanged_expressions_are_not_recompiled(void **state)
{
    (void)state;
    struct set_rig rig = {0};
    struct error error = {0};
    struct ruleset_route route = {.name = "r", .protocol = RULESET_UDP, .enabled = true};
    ruleset_add_route(&rig.ruleset, &route);
    add(&rig, "plain", "");
    assert_int_equal(update(&rig, NULL), 0);
    assert_null(rig.set);
    assert_null(program_of(&rig, "plain"));
    add(&rig, "dns", "dst port 53");
    add(&rig, "ntp", "dst port 123");
    assert_int_equal(update(&rig, NULL), 0);
    const struct match_program *dns = program_of(&rig, "dns"), *ntp = program_of(&rig, "ntp");
    assert_non_null(dns);
    assert_non_null(ntp);
    assert_null(program_of(&rig, "plain"));

    add(&rig, "wrong", "port http");
    assert_int_equal(update(&rig, &error), -EINVAL);
    assert_string_equal(error.place, "faults[3].match");
    assert_true(ruleset_remove_fault(&rig.ruleset, "wrong"));

    snprintf(ruleset_find_fault(&rig.ruleset, "ntp")->match, RULESET_MATCH_MAX, "dst port 124");
    assert_true(ruleset_remove_fault(&rig.ruleset, "plain"));
    assert_int_equal(update(&rig, NULL), 0);
    assert_ptr_equal(program_of(&rig, "dns"), dns);
    assert_ptr_not_equal(program_of(&rig, "ntp"), ntp);
    assert_null(match_set_find(rig.set, UINT16_MAX));
    match_set_destroy(rig.set);
    fault_plan_destroy(rig.plan);
    ruleset_free(&rig.ruleset);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(expressions_match_datagram_addresses_and_payload),
        cmocka_unit_test(mixed_address_families_are_matched_as_ipv6),
        cmocka_unit_test(empty_and_maximum_size_datagrams_are_matched),
        cmocka_unit_test(an_expression_matches_ipv4_and_ipv6_alike),
        cmocka_unit_test(ipv6_extension_headers_are_skipped),
        cmocka_unit_test(icmp_also_matches_equivalent_icmpv6_messages),
        cmocka_unit_test(names_are_refused_without_a_lookup),
        cmocka_unit_test(invalid_expressions_get_libpcap_error_messages),
        cmocka_unit_test(link_layer_keywords_are_refused_with_an_explanation),
        cmocka_unit_test(unchanged_expressions_are_not_recompiled),
    };
    return cmocka_run_group_tests_name("proxy/match", tests, NULL, NULL);
}
