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

/* Whether a frame, with its Ethernet header at least, may say or ask who has an address; fast for
 * what does not. */
bool neighbour_is_concerned(const unsigned char *bytes, uint32_t length);
/* Returns whether the frame is such a query or its reply. An announcement is neither. */
bool neighbour_is_resolution(const unsigned char *bytes, uint32_t length);
/* Whether it is what kernels say to a group all by themselves: IGMP, MLD, router solicitations. */
bool neighbour_is_chatter(const unsigned char *bytes, uint32_t length);

/* The Ethernet address (FRAME_MAC bytes) of the node that has this IPv4 (size 4) or IPv6 (size 16)
 * address; NULL when no node has it. */
typedef const unsigned char *neighbour_lookup(const void *context, const unsigned char *address,
                                              uint32_t size);

/* Writes the reply for the frame's sender, including its checksum, and returns its length. Returns
 * 0 if the frame is not such a query and should be forwarded. */
uint32_t neighbour_response(const unsigned char *bytes, uint32_t length, neighbour_lookup *lookup,
                            const void *context, unsigned char answer[NEIGHBOUR_RESPONSE_MAX]);

/* What a frame says of who has an address: the sender of an ARP packet, of a solicitation that says
 * where it can be reached, or the target of an advertisement. */
struct neighbour_claim {
    const unsigned char *address; /* in the frame */
    uint32_t size;                /* 4 or 16 */
    const unsigned char *mac;     /* FRAME_MAC bytes, of a host */
};
/* False: it says nothing of this kind. */
bool neighbour_read_claim(const unsigned char *bytes, uint32_t length,
                          struct neighbour_claim *claim);

/* Computes the link-local IPv6 address that Linux derives by default from an Ethernet address (RFC
 * 4291, appendix A), for lookups that also cover these. */
void neighbour_link_local(const unsigned char mac[FRAME_MAC], unsigned char address[16]);

#endif
