/* Translates a match expression for IPv6 packets. This header is internal to proxy/match.
 *
 * libpcap evaluates tcp[...], udp[...] and the like only in IPv4 packets, where one instruction
 * finds the header length. After IPv6 extension headers, no offset is known at compile time. An
 * expression therefore has one program for each transport over IPv6 that it inspects, in which
 * tcp[13] is ip6[40 + 13]. That program sees the packet without its extension headers. */
#ifndef SEVER_MATCH_IPV6_H
#define SEVER_MATCH_IPV6_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/fault/ruleset.h"

enum {
    IPV6_TEXT_MAX = 4 * RULESET_MATCH_MAX,
    IPV6_PROTOCOLS = 6,
    IPV6_BYTES_MAX = 40 + 65535,
};

/* The transports that may have a program of their own. */
extern const uint8_t ipv6_protocols[IPV6_PROTOCOLS];

/* The expression for packets of that transport. False: it is the same for them. */
bool ipv6_rewrite(const char *expression, uint8_t protocol, char text[IPV6_TEXT_MAX]);

/* Whether it asks for extension headers itself, and so must see them. */
bool ipv6_reads_extensions(const char *expression);

/* A packet as a program sees it. */
struct ipv6_view {
    const unsigned char *bytes;
    uint32_t length;  /* that are there */
    uint8_t protocol; /* whose program it is for */
};

/* packet: IPv6, with `length` bytes there, its header at least. copy: where it is written to when
 * it has extension headers, or is an ICMPv6 message that ICMP has, too, and `icmp` is true: then
 * its type and code are ICMP's (RFC 7915, 5.2). */
void ipv6_show(const unsigned char *packet, uint32_t length, bool icmp,
               unsigned char copy[IPV6_BYTES_MAX], struct ipv6_view *view);

#endif
