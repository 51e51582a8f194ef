/* Skips IPv6 extension headers (RFC 8200, section 4) to find what follows them. */
#ifndef SEVER_IO_EXTENSIONS_H
#define SEVER_IO_EXTENSIONS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    EXTENSIONS_IPV6_HEADER = 40,
    EXTENSIONS_MAX = 8, /* behind more nobody looks for a transport */
};

struct extensions {
    uint8_t protocol; /* IPPROTO_: of what follows */
    /* Where that begins, from the IPv6 header's first byte on. 0: it is not in this packet (a later
     * fragment), or there are too many. */
    uint32_t transport;
    bool fragment;       /* one of several */
    bool later_fragment; /* and not the first one */
    bool routed;         /* by a routing header to go on: its destination is not yet the last one */
};

bool extensions_is_one(uint8_t protocol);
/* packet: from the IPv6 header on, of which `length` bytes are there: that header at least. False
 * when an extension header does not end within them. */
bool extensions_follow(const unsigned char *packet, uint32_t length, struct extensions *found);

#endif
