/* Makes a packet acceptable to its receiver after a fault with `repair` changed or truncated it. */
#ifndef SEVER_PACKET_REPAIR_H
#define SEVER_PACKET_REPAIR_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/packet/frame.h"

/* bytes: a frame of `length` bytes, of which those up to `end` are left. Says in the length fields
 * of IP and UDP what is left, and makes the checksums right (checksum_repair). False when it is not
 * IP, is cut within IP's header, or was changed beyond recognition: then checksums stay wrong. No
 * checksum is left to the device (checksum_complete). */
bool repair_packet(unsigned char *bytes, uint32_t length, uint32_t end);

/* Writes the IP and UDP lengths of a whole UDP datagram whose frame is to end at `end`. */
void repair_datagram_length(unsigned char *bytes, const struct frame *frame, uint32_t end);

#endif
