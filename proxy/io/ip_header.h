/* Rebuilds the IP and UDP headers of a datagram that a socket received, for code that needs a whole
 * packet, such as a match expression or an ICMP error. */
#ifndef SEVER_IO_IP_HEADER_H
#define SEVER_IO_IP_HEADER_H

#include <stdint.h>

#include "proxy/base/address.h"

enum { IP_HEADER_ROOM = 48 }; /* the size of IPv6 and UDP headers; IPv4 and UDP need 28 */

/* Writes the headers directly before a payload of `length` bytes, where the caller must provide
 * IP_HEADER_ROOM bytes. Returns their size, or 0 if an address has no host.
 *
 * The packet is IPv4 if both addresses are IPv4 or IPv4-mapped, and otherwise IPv6. It has a TTL of
 * 64 and is not a fragment. The IPv4 checksum is valid, and the UDP checksum is 0. A length that
 * overflows its field is written as 65535. */
uint32_t ip_header_write(unsigned char *payload, uint32_t length, const struct address *source,
                         const struct address *destination);

#endif
