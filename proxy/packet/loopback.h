/* Switches the frames of a lab whose nodes share one loopback network.
 *
 * Theory of operation
 *
 * The servers of all nodes run in the namespace of the lab's first node, where each socket's
 * SO_MARK names the node that it belongs to. No fault applies to a socket without a mark.
 * A socket in any other namespace belongs to that namespace's node.
 *
 * Each namespace passes what it sends on lo to its port, with the sender's mark in the Ethernet
 * destination (proxy/lab/loopback.h). sock_diag finds the receiving socket and its mark. The frame
 * then crosses the link between the two owners, with the Ethernet addresses of the two namespaces,
 * and returns to lo. No IP address or port is changed, so the namespaces have separate ranges of
 * source ports. Any port can feed any link, so one worker reads all ports.
 *
 * Setting that destination takes one from the TTL. A packet that would not survive this keeps the
 * all-zero destination of lo, and sock_diag finds its sender too. The servers' multicast and
 * broadcast packets stay on lo.
 *
 * The kernel's refusals have no socket. They count for the node that has last used their port. A
 * SYN or datagram for a port that no node has had goes to the second node, the gateway, with
 * PACKET_OUTSIDE_MAC. Its kernel ignores such a frame, so a program there can decide about it. */
#ifndef SEVER_PROXY_PACKET_LOOPBACK_H
#define SEVER_PROXY_PACKET_LOOPBACK_H

#include "proxy/base/address.h"

enum { LOOPBACK_SHARED = 1, LOOPBACK_GATEWAY = 2 }; /* These are numbers of nodes. */
enum { LOOPBACK_DELIVERED = 0x7fffffff };           /* A packet with this mark stays on lo. */

/* Returns the mark of a node's sockets. It is the multicast address 224.94.94.NUMBER, because a
 * packet that is forwarded there gets an Ethernet destination that ends in the same three bytes.
 * Newer kernels do not let an ordinary user's rules write into a packet. */
uint32_t loopback_mark(unsigned number);

struct loopback_ports {
    uint16_t first, last;
};
/* Returns the source ports of the node with this number, which starts at 1. */
struct loopback_ports loopback_ports_of(unsigned number);
/* These ports are in no node's range. The gateway may use them for TCP when its own are exhausted,
 * because the search for a receiver always includes its namespace. */
enum {
    LOOPBACK_FIRST_SPARE_PORT = 10240,
    LOOPBACK_SPARE_PORTS = 32768 - LOOPBACK_FIRST_SPARE_PORT
};

struct loopback_flow {
    struct address source, destination;
    uint8_t protocol; /* IPPROTO_TCP or IPPROTO_UDP */
    bool opens;       /* The frame is a SYN or a datagram. */
    bool is_refusal;  /* It is a RST, or an ICMP error about a datagram. */
};
/* Returns false if the frame belongs to neither TCP nor UDP. A later fragment has no ports, so it
 * leaves *flow as the previous frame has set it. */
bool loopback_read_flow(const unsigned char *bytes, uint32_t length, struct loopback_flow *flow);

enum { LOOPBACK_RECEIVERS = 61 };

struct loopback_state {
    bool is_shared;
    struct loopback_flow flow; /* that of the latest frame */
    struct loopback_receiver { /* a recent lookup of an established TCP socket */
        struct address source, destination;
        uint8_t sender, place, owner; /* These are numbers of nodes, or 0. */
        uint64_t until_ns;
    } receivers[LOOPBACK_RECEIVERS]; /* by a hash of the ports */
    struct loopback_memory {
        uint8_t number;
        bool is_server;
    } owners[2][UINT16_MAX + 1]; /* by protocol, and by a hash of the address and the port */
};

#endif
