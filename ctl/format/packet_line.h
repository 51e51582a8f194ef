/* Summarizes a packet in one line with its protocol, addresses and purpose. The module is pure. */
#ifndef SEVER_CTL_FORMAT_PACKET_LINE_H
#define SEVER_CTL_FORMAT_PACKET_LINE_H

#include <stdint.h>

#include "proxy/base/text.h"

/* Appends text such as "TCP 10.77.0.1:41000 > 10.77.0.2:2379 [S.]". It reads only the first
 * `captured` bytes of the Ethernet frame. */
void packet_line_append(struct text *text, const unsigned char *bytes, uint32_t captured);

#endif
