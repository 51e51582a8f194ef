/* Builds the reply that a `reject` or `mtu` fault sends on behalf of the destination.
 *
 * TCP gets a reset, as from a host without that connection (RFC 9293 3.5.2, 3.10.7.1). Other
 * protocols get "port unreachable" with as much of the packet as the standards allow: 576 bytes in
 * total (RFC 1812 4.3.2.3), or 1,280 over IPv6 (RFC 4443 2.4).
 *
 * There is no reply to resets, ICMP errors and redirects, neighbour discovery, multicast listener
 * reports, packets in which frame_parse finds no transport (such as later fragments), Ethernet or
 * IP multicast and broadcast, or packets whose source is not a single host (RFC 1122 3.2.2,
 * RFC 4443 2.4 e). The caller limits the rate of replies. */
#ifndef SEVER_PACKET_RESPOND_H
#define SEVER_PACKET_RESPOND_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/packet/frame.h"

enum { RESPONSE_BYTES_MAX = FRAME_HEADER + FRAME_TAGS_MAX * FRAME_TAG + 1280 };

/* Writes the reply for this frame's sender, including its checksums. Returns its length, or 0 if
 * there is no reply. `frame` is the result of frame_parse for the bytes. */
uint32_t respond_reject(const unsigned char *bytes, const struct frame *frame,
                        unsigned char reply[RESPONSE_BYTES_MAX]);
/* Writes "host unreachable" or "network unreachable" instead, also for TCP. Their ICMPv6
 * equivalents are "address unreachable" and "no route to destination". */
uint32_t respond_unreachable(const unsigned char *bytes, const struct frame *frame, bool is_host,
                             unsigned char reply[RESPONSE_BYTES_MAX]);
/* Writes "fragmentation needed" or "packet too big" instead. `mtu` must not be 0. */
uint32_t respond_too_big(const unsigned char *bytes, const struct frame *frame, uint16_t mtu,
                         unsigned char reply[RESPONSE_BYTES_MAX]);
/* Writes the RST that the receiver gets instead of this TCP segment. */
uint32_t respond_reset_receiver(const unsigned char *bytes, const struct frame *frame,
                                unsigned char reply[RESPONSE_BYTES_MAX]);
/* An IPv4 packet for an address outside the lab gets "network prohibited", which fails connections
 * and datagram sockets at once. The same exceptions apply. IPv6 gets no reply. */
uint32_t respond_outside(const unsigned char *bytes, const struct frame *frame,
                         unsigned char reply[RESPONSE_BYTES_MAX]);

/* Marks one of these replies as severd's own, in a way that survives routing and NAT. */
void respond_mark(unsigned char *reply, uint32_t length);
bool respond_is_marked(const unsigned char *bytes, uint32_t length);

#endif
