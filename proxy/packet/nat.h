/* Finds the real peer of an adopted node's TCP or UDP flow when the host translates addresses.
 *
 * Theory of operation. The host's connection tracking table holds each flow as both of its ends
 * send it. Looking up what the node sends therefore gives the peer's own address, whether the
 * translation is DNAT, masquerading or both. Results are cached for a second, and a SYN always
 * causes a new lookup, because a reused port may lead to another peer.
 *
 * The first packet of a flow leaves the node before the host has an entry for it, and a refusal
 * arrives after the host has deleted the entry. For these packets, the peer is assumed to be the
 * one that the same address and port led to the last time.
 *
 * Threading. Each cable has its own instance, which only the cable's worker uses. */
#ifndef SEVER_PACKET_NAT_H
#define SEVER_PACKET_NAT_H

#include "proxy/base/monotonic.h"
#include "proxy/packet/stamp.h"

#define NAT_ASSUMED_NS NS_PER_MS /* A prediction is cached for this long. */

/* Describes the node's own end of a flow. If the host does not track the flow, only `opened` can be
 * set, and only for a SYN-ACK or for UDP. */
struct nat_self {
    struct packet_key address; /* the address that the peer sees */
    uint16_t port;             /* the port that the peer sees, in host byte order */
    bool hidden;               /* That is not the node's own address. */
    bool opened;               /* The node opened the flow. */
};

struct nat_peer {
    struct packet_key seen; /* the peer's address in the packet */
    struct packet_key real; /* the peer's own address; the same if nothing is translated */
    uint16_t port;          /* the peer's port in the packet, in host byte order */
    uint8_t protocol;
    bool assumed;      /* The host has not chosen the peer yet, so `real` is a prediction. */
    bool connects;     /* The packet is the first SYN of a connection that the node opens. */
    bool has_received; /* The node has received a packet of this flow. */
    bool has_sent;     /* The node has sent one. */
    bool was_sent;     /* The caller sets this if it has already passed the packet to the host. */
    struct nat_self self;
    struct stamp stamp; /* the stamp of the latest packet that the node received on this flow */
};

/* Creates a cache of address translations, which takes ownership of fd. That is a NETLINK_NETFILTER
 * socket in the namespace that performs NAT, or a -errno. If the connection tracking table cannot
 * be read, all addresses are treated as untranslated. */
struct nat *nat_create(int fd);
void nat_destroy(struct nat *nat); /* Accepts NULL. */
/* Returns 0, or the -errno that prevents reading the table. Any thread may call this. */
[[nodiscard]]
int nat_problem(const struct nat *nat);

/* Finds the real peer of the frame's flow, and remembers the stamp of an incoming frame. Returns
 * false if the frame is neither TCP nor UDP, and then sets only its addresses and stamp. */
bool nat_find_peer(struct nat *nat, enum packet_direction direction, const unsigned char *bytes,
                   uint32_t length, struct stamp stamp, uint64_t now_ns, struct nat_peer *peer);
/* Applies the host's address translation, if any, to a TCP reset or ICMP error from the node, so
 * that it can be delivered directly to the peer. */
void nat_translate_response(const struct nat *nat, unsigned char *answer, uint32_t length);

#endif
