#include "proxy/io/extensions.h"

#include <netinet/in.h>

enum {
    NEXT_HEADER = 6,
    MORE_FRAGMENTS = 0x01, /* a flag in the low byte of the fragment offset field */
    FRAGMENT_HEADER = 8,
    SEGMENTS_LEFT = 3,
};

bool extensions_is_one(uint8_t protocol)
{
    return protocol == IPPROTO_HOPOPTS || protocol == IPPROTO_ROUTING ||
           protocol == IPPROTO_FRAGMENT || protocol == IPPROTO_DSTOPTS || protocol == IPPROTO_AH;
}

/* Reads an extension header into *found, and returns its length. At least 8 bytes must be
 * readable. */
static uint32_t read_header(const unsigned char *header, struct extensions *found)
{
    uint32_t length = ((uint32_t)header[1] + 1) * 8;
    if (found->protocol == IPPROTO_FRAGMENT) {
        found->later_fragment = header[2] || header[3] & ~7;
        found->fragment = found->later_fragment || header[3] & MORE_FRAGMENTS;
        length = FRAGMENT_HEADER;
    } else if (found->protocol == IPPROTO_AH) {
        length = ((uint32_t)header[1] + 2) * 4;
    } else if (found->protocol == IPPROTO_ROUTING && header[SEGMENTS_LEFT]) {
        found->routed = true;
    }
    found->protocol = header[0];
    return length;
}

bool extensions_follow(const unsigned char *packet, uint32_t length, struct extensions *found)
{
    uint32_t at = EXTENSIONS_IPV6_HEADER;
    *found = (struct extensions){.protocol = packet[NEXT_HEADER]};
    for (int i = 0; i < EXTENSIONS_MAX && extensions_is_one(found->protocol); i++) {
        if (length - at < 8)
            return false;
        uint32_t bytes = read_header(packet + at, found);
        if (bytes > length - at)
            return false;
        at += bytes;
        if (found->later_fragment)
            return true;
    }
    if (!extensions_is_one(found->protocol))
        found->transport = at;
    return true;
}
