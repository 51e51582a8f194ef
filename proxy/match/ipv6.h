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

/* Each of these transports may have its own program. */
extern const uint8_t ipv6_protocols[IPV6_PROTOCOLS];

/* Rewrites the expression for IPv6 packets of this transport. Returns false if it needs no
 * change. */
bool ipv6_rewrite(const char *expression, uint8_t protocol, char text[IPV6_TEXT_MAX]);

/* Returns whether the expression inspects extension headers, which then must not be removed. */
bool ipv6_reads_extensions(const char *expression);

/* Describes a packet as it is presented to a filter program. */
struct ipv6_view {
    const unsigned char *bytes;
    uint32_t length;  /* the captured length */
    uint8_t protocol; /* the transport whose program applies */
};

/* Prepares an IPv6 packet for filtering. `length` must cover at least the IPv6 header. Extension
 * headers are removed. If `icmp` is true, an ICMPv6 type and code are translated to their ICMP
 * equivalent, if there is one (RFC 7915, 5.2). A packet that needs either change is written to
 * `copy`. */
void ipv6_show(const unsigned char *packet, uint32_t length, bool icmp,
               unsigned char copy[IPV6_BYTES_MAX], struct ipv6_view *view);

#endif
