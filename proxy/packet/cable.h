/* A cable is a device of an adopted node, which belongs to an existing network. severd diverts each
 * frame and reinjects it at the same place, and that network does the switching.
 *
 * Theory of operation. Faults apply to a packet once: at the receiver if that node is adopted, and
 * otherwise at the sender. Each receiver of a broadcast therefore has its own link, and each link
 * belongs to one worker. The far end is identified by its Ethernet address, or by its IP address
 * behind a router. An unknown far end counts as *peers* inside the cable's subnets and as *world*
 * outside them. Neighbour queries and replies always pass, so that a cut looks like silence. The
 * kernels' own control traffic passes too (neighbour.h).
 *
 * If the host translates addresses, a packet does not show its far end, so that is looked up
 * (nat.h). A container runtime may instead relay a published port over a second connection. The two
 * connections are on links to the host, but a cut between their adopted ends applies as well.
 *
 * A node that is not adopted here is *remote*, and is known by its addresses in the ruleset. In a
 * cluster, the severd of another host has adopted it and has the same ruleset. Each severd then
 * applies faults only to the packets that arrive from remote nodes, and cuts in both directions.
 * A network plugin can translate addresses where no lookup sees it, so the sender's severd stamps
 * each packet, and the receiver's checks the far end against that stamp (stamp.h). If it cannot, it
 * reports a bypass (bypass.h). */
#ifndef SEVER_PACKET_CABLE_H
#define SEVER_PACKET_CABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proxy/base/address.h"
#include "proxy/fault/plan.h"
#include "proxy/packet/frame.h"
#include "proxy/packet/ring.h"

enum { PACKET_CABLES_MAX = 256, PACKET_SUBNETS_MAX = 16 };
enum packet_direction { PACKET_OUT /* from the node */, PACKET_IN, PACKET_DIRECTIONS };
enum packet_beyond { BEYOND_HOST, BEYOND_PEERS, BEYOND_WORLD, PACKET_BEYOND };

/* A key is an address in IPv6 form. IPv4 addresses are mapped to ::ffff:a.b.c.d, and Ethernet
 * addresses into ff00::/8, which no host uses. */
struct packet_key {
    unsigned char bytes[16];
};

static inline bool packet_key_equals(const struct packet_key *a, const struct packet_key *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}

/* A port of the host that leads to an adopted container. */
struct packet_published {
    struct packet_key address; /* All zeros means every address of the host. */
    uint16_t port, protocol;
    uint16_t node; /* the plan's slot */
};

struct packet_subnet {
    struct packet_key address;
    unsigned bits; /* the prefix length within the 128-bit key */
};

struct packet_cable_spec {
    uint16_t node;   /* the plan's slot; the worker with this number, modulo all, reads the cable */
    uint64_t serial; /* This is never 0. */
    struct packet_port *ports[PACKET_DIRECTIONS]; /* Each receives frames and reinjects them. */
    struct nat *nat;
    _Atomic uint32_t *bypass; /* Receives a result of bypass_find; NULL if none is wanted. */
    unsigned char mac[FRAME_MAC];
    struct packet_subnet subnets[PACKET_SUBNETS_MAX];
    size_t subnet_count;
};

/* These addresses belong to the node of a group, unless another node has one of them. */
struct packet_range {
    struct address_range addresses;
    uint16_t node;
};

/* Identifies the owner of an address. */
struct packet_owner {
    struct packet_key key;
    uint16_t node;
    const struct packet_cable_spec *cable; /* This is NULL if the node is not adopted. */
};

/* Describes all adopted nodes, and is shared by all workers. Zero it, fill in its members, and add
 * the owners with packet_cables_add_owner. */
struct packet_cables {
    unsigned workers;
    uint16_t beyond[PACKET_BEYOND];  /* the slots of host, peers and world */
    bool adopted[RULESET_NODES_MAX]; /* by slot, with or without a cable */
    bool remote[RULESET_NODES_MAX];  /* by slot */
    bool clustered;                  /* Other hosts adopt the remote nodes. */
    struct ruleset_ports host_ports; /* as in the ruleset */
    struct packet_cable_spec list[PACKET_CABLES_MAX];
    size_t count;
    struct packet_owner *owners; /* sorted by key */
    size_t owner_count;
    bool named[RULESET_NODES_MAX]; /* These remote nodes are groups, which no host adopts. */
    struct packet_range *ranges;   /* The longest prefix comes first. */
    size_t range_count;
    struct contacts *contacts; /* In a cluster, this has one set of each kind (contacts.h). */
    struct packet_published *published; /* packet_cables_free frees this array. */
    size_t published_count;
};

static inline bool packet_cables_is_beyond(const struct packet_cables *cables, uint16_t slot)
{
    return slot == cables->beyond[BEYOND_HOST] || slot == cables->beyond[BEYOND_PEERS] ||
           slot == cables->beyond[BEYOND_WORLD];
}

/* Returns whether the node is a peer of the adopted nodes that this severd has not adopted. */
static inline bool packet_cables_is_outside(const struct packet_cables *cables, uint16_t slot)
{
    return cables->remote[slot] || packet_cables_is_beyond(cables, slot);
}

/* Returns whether the severd of another host receives the packets for this owner. */
static inline bool packet_cables_is_on_other_host(const struct packet_cables *cables,
                                                  const struct packet_owner *owner)
{
    return cables->clustered && !owner->cable && !cables->named[owner->node] &&
           !packet_cables_is_beyond(cables, owner->node);
}

/* Lists a link's faults as fault_plan_chain does. In a cluster, `*` does not match host, peers and
 * world. `cables` may be NULL. */
size_t packet_cables_chain(const struct packet_cables *cables, const struct fault_plan *plan,
                           uint16_t from, uint16_t to, struct fault_entry *entries);

/* Returns the key of an address, whose size must be 4, 16 or FRAME_MAC. */
struct packet_key packet_key_of(const void *address, size_t size);
/* Adds an address. An IP address keeps its first owner, and an Ethernet address that two nodes
 * share has no owner. */
void packet_cables_add_owner(struct packet_cables *cables, const struct packet_owner *owner);
/* Adds the address ranges of a valid group. */
void packet_cables_add_group(struct packet_cables *cables, const struct ruleset_members *group,
                             uint16_t slot);
/* Frees the struct and its arrays. Accepts NULL. */
void packet_cables_free(struct packet_cables *cables);

const struct packet_cable_spec *packet_cables_by_mac(const struct packet_cables *cables,
                                                     const unsigned char *mac);
/* Returns the entry that packet_cables_add_owner made for this address, or NULL. */
const struct packet_owner *packet_cables_find_owner(const struct packet_cables *cables,
                                                    const struct packet_key *key);
/* Returns the owner of this IP address, as seen from the cable. */
struct packet_owner packet_cables_owner(const struct packet_cables *cables,
                                        const struct packet_cable_spec *cable,
                                        const struct packet_key *key);
/* Returns the node of the group that has this port of every address, or FAULT_NO_NODE. */
uint16_t packet_cables_find_port(const struct packet_cables *cables, uint16_t port);
/* Returns the destination of an outgoing frame, or the source of an incoming one. */
struct packet_owner packet_cables_far_end(const struct packet_cables *cables,
                                          const struct packet_cable_spec *cable,
                                          enum packet_direction direction,
                                          const unsigned char *bytes, uint32_t length);

#endif
