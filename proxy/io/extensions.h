/* Skips IPv6 extension headers (RFC 8200, section 4) to find what follows them. */
#ifndef SEVER_IO_EXTENSIONS_H
#define SEVER_IO_EXTENSIONS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    EXTENSIONS_IPV6_HEADER = 40,
    EXTENSIONS_MAX = 8, /* The search for the transport header stops after this many. */
};

struct extensions {
    uint8_t protocol; /* the IPPROTO_ number of the header after the extensions */
    /* This is that header's offset from the start of the IPv6 header. It is 0 for a later fragment,
     * or if there are too many extension headers. */
    uint32_t transport;
    bool fragment;       /* The packet is a fragment. */
    bool later_fragment; /* It is a fragment other than the first. */
    bool routed; /* A routing header has segments left, so the destination is not the final one. */
};

bool extensions_is_one(uint8_t protocol);
/* Parses a packet of `length` bytes, which must begin with a complete IPv6 header. Returns false if
 * an extension header is truncated. */
bool extensions_follow(const unsigned char *packet, uint32_t length, struct extensions *found);

#endif
