/* Parses an Ethernet frame and locates its headers.
 *
 * All positions are offsets from the frame's first byte, and are validated against its length.
 * [network, network_end) and [transport, transport_end) lie within the frame, and the minimal TCP,
 * UDP, ICMP or ICMPv6 header lies within the packet. Lengths are verified, but checksums are not.
 * The parser reads nothing beyond `length` and runs in bounded time. */
#ifndef SEVER_PACKET_FRAME_H
#define SEVER_PACKET_FRAME_H

#include <stdbool.h>
#include <stdint.h>

enum {
    FRAME_MAC = 6,
    FRAME_HEADER = 14,  /* the Ethernet header without VLAN tags */
    FRAME_TAG = 4,      /* one VLAN tag */
    FRAME_TAGS_MAX = 2, /* A frame with more 802.1Q or 802.1ad tags is not treated as IP. */
};

enum frame_kind {
    /* It is shorter than its headers or lengths require, or has a wrong IP version. */
    FRAME_BROKEN,
    FRAME_NOT_IP, /* It is ARP or another protocol, as `ethertype` shows. */
    FRAME_IPV4,
    FRAME_IPV6,
};

struct frame {
    enum frame_kind kind;
    uint16_t ethertype;   /* the type after any VLAN tags; below 1536, an 802.3 length */
    uint32_t network;     /* the first byte after the Ethernet header and tags */
    uint32_t network_end; /* the end of the IP packet, which padding may follow */
    uint8_t protocol;     /* the IPPROTO_ value after any IPv6 extension headers */
    /* This is the offset of the transport header. It is 0 in a later fragment, with no next header,
     * with too many extension headers, and if a TCP, UDP, ICMP or ICMPv6 header is truncated. */
    uint32_t transport;
    /* The transport checksum covers the bytes up to here. This is network_end, unless the UDP
     * length is shorter. */
    uint32_t transport_end;
    /* The payload follows the TCP header and options, or the 8 bytes of a UDP, ICMP or ICMPv6
     * header. This is 0 for other protocols, and if the transport's length field is invalid. */
    uint32_t payload;
    bool fragment;       /* It is an IP fragment, so its transport checksum cannot be computed. */
    bool later_fragment; /* It is a fragment other than the first. */
    bool routed;         /* A routing header has segments left, so the destination is not final. */
};

/* Parses a frame. A malformed one is FRAME_BROKEN, and then only `ethertype` and `network` are
 * valid. `network` is 0 if even the Ethernet header is incomplete. */
void frame_parse(const unsigned char *bytes, uint32_t length, struct frame *frame);

/* Returns whether the Ethernet address at `bytes` is multicast or broadcast. */
static inline bool frame_is_group(const unsigned char *bytes)
{
    return bytes[0] & 1;
}

static inline const unsigned char *frame_source(const unsigned char *bytes)
{
    return bytes + FRAME_MAC;
}

static inline bool frame_is_ip(const struct frame *frame)
{
    return frame->kind == FRAME_IPV4 || frame->kind == FRAME_IPV6;
}

#endif
