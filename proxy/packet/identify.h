/* Finds the connection that a packet belongs to. */
#ifndef SEVER_PACKET_IDENTIFY_H
#define SEVER_PACKET_IDENTIFY_H

#include "proxy/fault/connections.h"
#include "proxy/packet/frame.h"

/* Fills *packet for a TCP segment, a UDP datagram, or an ICMP echo request or reply that travels
 * between the nodes in the slots `from` and `to`. Returns false for every other frame.
 *
 * The two nodes, their ports, the protocol and the IP version identify a connection. Addresses play
 * no part, because address translation can make them differ between the two directions. */
bool identify_packet(const unsigned char *bytes, const struct frame *frame, uint16_t from,
                     uint16_t to, struct fault_packet *packet);

enum identify_purpose {
    IDENTIFY_ATTEMPT,    /* a SYN without an ACK */
    IDENTIFY_ACCEPTANCE, /* a SYN-ACK */
    IDENTIFY_DATAGRAM,   /* a UDP datagram */
    IDENTIFY_DATA,       /* any other packet with a program's data */
    IDENTIFY_REFUSAL,    /* the RST that answers a SYN */
    IDENTIFY_CONTROL,    /* any other packet, such as a bare ACK or FIN, or a multicast report */
};
enum identify_purpose identify_purpose(const unsigned char *bytes, const struct frame *frame);

/* Returns the kind of a request, which is never 0. Its upper half is a hash of the first four
 * bytes, as in "POST", and its lower half of the first twelve, as in "POST /orders". Only letters
 * count, because numbers and lengths vary. All encrypted data has the same kind. */
uint32_t identify_kind(const unsigned char *data, size_t length);

#endif
