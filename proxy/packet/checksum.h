/* Completes checksums that the sender offloaded, and repairs those that a fault invalidated.
 *
 * In a lab, no device ever fills in an offloaded checksum, because the receiver trusts a packet
 * that arrives with its virtio-net header. The receiver would therefore miss a changed payload
 * unless the caller does one of the following:
 *
 *   To corrupt without repair, call checksum_complete and then change the bytes.
 *   To corrupt with repair, change the bytes, call checksum_repair and clear the header's offload.
 */
#ifndef SEVER_PACKET_CHECKSUM_H
#define SEVER_PACKET_CHECKSUM_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/virtio_net.h>

#include "proxy/packet/frame.h"

/* Computes an offloaded checksum (VIRTIO_NET_HDR_F_NEEDS_CSUM) from csum_start to the end of the
 * frame, writes it over the pseudo-header's sum at csum_start + csum_offset, and clears the flag.
 * Returns true, also if nothing was offloaded. If the position is outside the frame, it only clears
 * the offload and returns false. A GSO packet has no checksum, so segment it first (segment.h). */
bool checksum_complete(struct virtio_net_hdr *header, unsigned char *bytes, uint32_t length);

/* Recomputes the IPv4 header checksum and, unless the packet is a fragment or has a routing header,
 * the TCP, UDP, ICMP, ICMPv6 or IGMP checksum. It skips other protocols, and UDP over IPv4 without
 * a checksum. `frame` must be the result of frame_parse for the current bytes. Returns false if the
 * frame is not IP. */
bool checksum_repair(unsigned char *bytes, const struct frame *frame);

/* Returns the pseudo-header's sum for `length` bytes at frame->transport (RFC 9293 3.1, RFC 8200
 * 8.1), to be passed to internet_checksum_add. The frame must be IP and have a transport header. */
uint64_t checksum_pseudo_header(const unsigned char *bytes, const struct frame *frame,
                                uint32_t length);

#endif
