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
 * Returns true, also if nothing was offloaded. Returns false and changes nothing if the position is
 * outside the frame. A GSO packet has no checksum, so segment it first (segment.h). */
bool checksum_complete(struct virtio_net_hdr *header, unsigned char *bytes, uint32_t length);

/* Makes the checksums of the whole packet right: IPv4's header; TCP, UDP, ICMP, ICMPv6 and IGMP,
 * unless it is a fragment or has a routing header. A UDP datagram over IPv4 that has none keeps
 * having none. frame: as frame_parse sees the bytes as they are now. False when nothing could be
 * done, as for what is not IP; what has no checksum that we know is left alone. */
bool checksum_repair(unsigned char *bytes, const struct frame *frame);

/* The sum of the pseudo-header of what is at frame->transport with `length` bytes (RFC 9293 3.1,
 * RFC 8200 8.1), for internet_checksum_add. The frame is IP, with a transport. */
uint64_t checksum_pseudo_header(const unsigned char *bytes, const struct frame *frame,
                                uint32_t length);

#endif
