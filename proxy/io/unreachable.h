/* Sends ICMP "destination unreachable" (RFC 792, RFC 4443). "Port unreachable" is a host's reply to
 * a datagram for a closed port. A sender with a connected socket then gets ECONNREFUSED.
 *
 * This needs raw sockets and so CAP_NET_RAW. Without it nothing is sent, as unreachable_works
 * reports. No function blocks. The kernel's ICMP rate limit does not cover raw sockets, so the
 * caller must check reply_limit_allow (reply_limit.h) first. */
#ifndef SEVER_IO_UNREACHABLE_H
#define SEVER_IO_UNREACHABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/address.h"

enum unreachable_what { UNREACHABLE_PORT, UNREACHABLE_HOST, UNREACHABLE_NETWORK };

struct unreachable {
    int ipv4, ipv6; /* raw sockets, or -1 if unavailable */
};

void unreachable_open(struct unreachable *unreachable);
void unreachable_close(struct unreachable *unreachable);
/* Returns whether ICMP errors can be sent. */
bool unreachable_works(const struct unreachable *unreachable);

/* Notifies `source` that its datagram of `length` bytes to the local address `destination` was not
 * delivered. Returns false if sending failed, or if the source is not a single host (multicast,
 * broadcast or unspecified), which must not be notified (RFC 1122 3.2.2). */
bool unreachable_send(const struct unreachable *unreachable, const struct address *source,
                      const struct address *destination, uint32_t length,
                      enum unreachable_what what);

#endif
