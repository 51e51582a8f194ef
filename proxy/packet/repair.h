/* Makes a packet acceptable to its receiver after a fault with `repair` changed or truncated it. */
#ifndef SEVER_PACKET_REPAIR_H
#define SEVER_PACKET_REPAIR_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/packet/frame.h"

/* Corrects the IP and UDP lengths and the checksums of a frame of `length` bytes that now ends at
 * `end`. Any offloaded checksum must already be complete (checksum_complete). Returns false, and
 * leaves the checksums wrong, if the frame is not IP, ends within the IP header, or can no longer
 * be parsed. */
bool repair_packet(unsigned char *bytes, uint32_t length, uint32_t end);

/* Writes the IP and UDP lengths of a whole UDP datagram whose frame is to end at `end`. */
void repair_datagram_length(unsigned char *bytes, const struct frame *frame, uint32_t end);

#endif
