/* Splits a GSO packet, which is one frame that stands for many packets of wire size. Its virtio-net
 * header says how to split it.
 *
 *     struct segmenter segmenter;
 *     if (segment_begin(&segmenter, header, bytes, length) > 1)
 *         while (segment_length(&segmenter)) {
 *             make room for segment_length(&segmenter) bytes
 *             segment_next(&segmenter, &its_header, room);
 *         }
 *
 * Each segment is what the sender's kernel would have produced without offloads. It has the right
 * lengths, an incremented IPv4 identification, the IPv4 header checksum and the TCP sequence
 * number. Only the last segment has FIN and PSH, and only the first has CWR. The transport checksum
 * stays offloaded and holds the sum of the segment's pseudo-header, so no payload is summed here.
 * Callers that need the full checksum use checksum_complete (checksum.h). */
#ifndef SEVER_PACKET_SEGMENT_H
#define SEVER_PACKET_SEGMENT_H

#include <stdint.h>

#include <linux/virtio_net.h>

#include "proxy/packet/frame.h"

#ifndef VIRTIO_NET_HDR_GSO_UDP_L4 /* since Linux 6.2 */
#define VIRTIO_NET_HDR_GSO_UDP_L4 5
#endif

enum { SEGMENTS_MAX = 2048 }; /* This covers 64 KiB in TCP's smallest segments. */

struct segmenter {
    const unsigned char *bytes; /* The GSO packet is borrowed and never modified. */
    struct frame frame;
    uint32_t size;  /* the payload size of each segment except the last */
    uint32_t index; /* the index of the next segment */
    uint32_t count;
    uint16_t checksum_offset;
    uint8_t type; /* the virtio-net header's gso_type */
};

/* Returns the number of wire packets that a frame stands for, which is 1, at little cost, for an
 * ordinary packet. Returns 0 for a GSO packet that cannot be segmented: its headers are broken or
 * do not match gso_type, it uses UFO, which no supported kernel produces, or it has more than
 * SEGMENTS_MAX segments and would stall the worker. */
uint32_t segment_begin(struct segmenter *segmenter, const struct virtio_net_hdr *header,
                       const unsigned char *bytes, uint32_t length);

/* Returns the frame length of the next segment. Returns 0 if none remain, or if segment_begin
 * returned less than 2. */
uint32_t segment_length(const struct segmenter *segmenter);

/* Writes the next segment and its virtio-net header. Returns its length, which segment_length gives
 * in advance. */
uint32_t segment_next(struct segmenter *segmenter, struct virtio_net_hdr *header,
                      unsigned char *bytes);

/* These rebuild `count` segments, from `first` on, as one GSO packet (or an ordinary packet if
 * count is 1). It has frame.payload bytes of headers, and a part of the original payload. */
void segment_headers(const struct segmenter *segmenter, uint32_t first, uint32_t count,
                     struct virtio_net_hdr *header, unsigned char *bytes);
const unsigned char *segment_payload(const struct segmenter *segmenter, uint32_t first,
                                     uint32_t count, uint32_t *length);

#endif
