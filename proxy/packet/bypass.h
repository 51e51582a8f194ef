/* Recognizes the flows that may carry traffic between the nodes of a cluster around their faults.
 *
 * Theory of operation. Faults apply at the receiver's host, so they are missed if that host cannot
 * tell the sender. A stamp (stamp.h) survives address translation, but not a relay. For a packet
 * without one, the evidence is the flow's entry in the local connection tracking table. A probe
 * is opened by the host, and a client in another pod keeps its address, so neither is reported. */
#ifndef SEVER_PACKET_BYPASS_H
#define SEVER_PACKET_BYPASS_H

#include "proxy/packet/nat.h"

enum bypass_kind {
    BYPASS_MASQUERADED = 1, /* A node on another host knows this node by a host's address. */
    BYPASS_NODE_PORT,       /* The node has connected to what may be a NodePort of another host. */
    BYPASS_HOST_RELAY,      /* The node has connected to a program on its own host. */
    BYPASS_HOST_PORT,       /* An unknown peer has reached the node through a port of its host. */
    BYPASS_FORWARDED,       /* A program of the host has connected from inside the node. */
    BYPASS_UNSTAMPED,       /* A node's packets arrive without its stamp. */
    BYPASS_AMBIGUOUS,       /* The stamp of a translated packet fits several nodes. */
    BYPASS_UNHOOKED,        /* Packets have bypassed the node's hook. */
    BYPASS_TWO_LINKS,       /* A group's address and the node behind it have different faults. */
    BYPASS_ENDPOINT,        /* A datagram to a Service has missed the rules of its endpoint. */
};

/* A bypass is one number, so that a worker can publish it atomically. The port is 0 for the
 * kinds that do not concern one connection. */
static inline uint32_t bypass_of(enum bypass_kind kind, uint16_t port)
{
    return (uint32_t)kind << 16 | port;
}

/* Returns that number, or 0 if the user has listed the port as harmless. */
uint32_t bypass_unless_listed(const struct ruleset_ports *ports, enum bypass_kind kind,
                              uint16_t port);
/* Returns whether the port is in Kubernetes' default range of NodePorts. */
bool bypass_is_node_port(uint16_t port);

/* Returns an encoded reason why this flow may bypass the faults, or 0 if there is none.
 * `stamped` says whether the current packet has a valid stamp. */
uint32_t bypass_find(const struct packet_cables *cables, const struct packet_cable_spec *cable,
                     const struct nat_peer *peer, bool stamped);

/* Explains a bypass to the user. The result may be stored in `text`. */
enum { BYPASS_TEXT_MAX = 256 };
const char *bypass_describe(uint32_t bypass, char text[BYPASS_TEXT_MAX]);

#endif
