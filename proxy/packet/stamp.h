/* A stamp tells the receiver's severd which address sent a packet, however the network translates
 * addresses on the way. The hosts of a cluster use it to verify the link of each packet.
 *
 * Theory of operation. The sender's severd writes a 16-bit hash of the source address into the IPv4
 * identification or the IPv6 flow label. It also raises the TTL into a range that common systems do
 * not use, which shows that there is a stamp. The receiver's severd lowers the TTL to what is left
 * of 64. A packet keeps its size and its transport checksum, and needs no severd at its receiver.
 *
 * Fragments need distinct identifications, and segmentation increments that of a GSO packet. Such
 * IPv4 packets carry only the upper half of the hash, and have a TTL range of their own. The lower
 * half numbers the datagrams to each destination, so that a number returns as late as possible.
 *
 * An unusual TTL has a purpose. One of 255 (RFC 5082) or at most 32 gets a stamp only on the way to
 * another node, and 255 is restored there. One of at most 8 may be a traceroute, so it also needs a
 * flow that has carried packets both ways. A forwarded packet gets no stamp, because a new TTL
 * would let it circle in a routing loop forever. */
#ifndef SEVER_PACKET_STAMP_H
#define SEVER_PACKET_STAMP_H

#include "proxy/packet/cable.h"

enum { STAMP_TTL_MIN = 129, STAMP_TTL_MAX = 216 };

struct stamp {
    uint16_t hash;
    uint16_t mask;     /* This selects the valid bits of the hash. It is 0 if there is no stamp. */
    bool expected;     /* A severd stamps this TTL if it knows that the receiver is a node. */
    bool required;     /* A severd stamps this TTL whatever the receiver is. */
    bool faulted;      /* The sender's severd has already applied the packet faults. */
    bool unrecognized; /* The sender's severd cannot tell who replies on this flow. */
};

/* Renumbers the datagrams that may be fragmented. It starts as all zeros. */
enum { STAMP_PATHS = 1024, STAMP_RECENT = 16 };
struct stamp_numbers {
    struct stamp_path {
        uint8_t last;
        uint16_t originals[STAMP_RECENT]; /* the identifications behind the latest numbers */
    } paths[STAMP_PATHS];                 /* by a hash of both addresses */
};

struct stamp_request {
    const struct packet_cable_spec *cable; /* Only packets from its addresses get a stamp. */
    struct stamp_numbers *numbers;
    bool is_gso;
    bool to_node;               /* A severd is expected to remove the stamp. */
    bool two_way;               /* The node has received a packet of this flow. */
    bool faulted, unrecognized; /* as in struct stamp */
};

/* These accept any frame, and ignore those that are not IP. */
struct stamp stamp_write(unsigned char *bytes, uint32_t length,
                         const struct stamp_request *request);
struct stamp stamp_read(const unsigned char *bytes, uint32_t length);
struct stamp stamp_remove(unsigned char *bytes, uint32_t length); /* Returns the former stamp. */

/* Returns the later stamp of a flow, or the earlier one if that agrees and has more bits. */
struct stamp stamp_merge(struct stamp earlier, struct stamp later);
bool stamp_matches(struct stamp stamp, const struct packet_key *address);
/* Finds the adopted node, on any host, that a stamp belongs to. `seen` is the address that the
 * packet seems to come from. Returns NULL if the stamp confirms that address or belongs to no node.
 * If it fits several nodes, or a node and a foreign `seen`, it returns NULL and sets *ambiguous. */
const struct packet_owner *stamp_find_sender(const struct packet_cables *cables, struct stamp stamp,
                                             const struct packet_key *seen, bool *ambiguous);

#endif
