/* Answers ARP requests (RFC 826) and neighbour solicitations (RFC 4861) on behalf of nodes, so that
 * a cut link causes silence, like a cable cut farther away, and not "no route to host".
 *
 * The following are forwarded like any other multicast frame: address announcements (gratuitous
 * ARP, unsolicited advertisements), tests whether an address is free (ARP probes, solicitations
 * from ::), a node's queries for its own address, and queries for unknown addresses. */
#ifndef SEVER_PACKET_NEIGHBOUR_H
#define SEVER_PACKET_NEIGHBOUR_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/packet/frame.h"

enum { NEIGHBOUR_RESPONSE_MAX = FRAME_HEADER + 40 + 32 };

/* Checks cheaply whether a frame may be ARP or a neighbour solicitation or advertisement. The frame
 * must have a complete Ethernet header. */
bool neighbour_is_concerned(const unsigned char *bytes, uint32_t length);
/* Returns whether the frame is an address resolution query or reply. An announcement is neither. */
bool neighbour_is_resolution(const unsigned char *bytes, uint32_t length);
/* Returns whether the frame is multicast control traffic that kernels send on their own: IGMP, MLD
 * or a router solicitation. */
bool neighbour_is_control_traffic(const unsigned char *bytes, uint32_t length);

/* Returns the Ethernet address (FRAME_MAC bytes) of the node with this IPv4 (size 4) or IPv6 (size
 * 16) address, or NULL if no node has it. */
typedef const unsigned char *neighbour_lookup(const void *context, const unsigned char *address,
                                              uint32_t size);

/* Writes the reply for the frame's sender, including its checksum, and returns its length. Returns
 * 0 if the frame is not such a query and should be forwarded. */
uint32_t neighbour_response(const unsigned char *bytes, uint32_t length, neighbour_lookup *lookup,
                            const void *context, unsigned char answer[NEIGHBOUR_RESPONSE_MAX]);

/* A claim binds an IP address to an Ethernet address. It names the sender of an ARP packet, the
 * sender of a solicitation with a link-layer address option, or the target of an advertisement. */
struct neighbour_claim {
    const unsigned char *address; /* This points into the frame. */
    uint32_t size;                /* 4 or 16 */
    const unsigned char *mac;     /* a unicast address of FRAME_MAC bytes */
};
/* Extracts the frame's claim. Returns false if it has none. */
bool neighbour_read_claim(const unsigned char *bytes, uint32_t length,
                          struct neighbour_claim *claim);

/* Computes the link-local IPv6 address that Linux derives by default from an Ethernet address (RFC
 * 4291, appendix A), for lookups that also cover these. */
void neighbour_link_local(const unsigned char mac[FRAME_MAC], unsigned char address[16]);

#endif
