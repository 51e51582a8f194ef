/* The packet plane is one worker's part of the switch between the nodes of a lab. Adopted nodes
 * have the same links, but their own network does the switching (cable.h).
 *
 * Threading works as in the other planes. Each node has a port (ring.h), which one worker reads. A
 * packet from n1 to n2 is on the plan's link n1->n2. The worker that reads n1's port owns all links
 * from n1, with their order, queues, random sequences and counters. Any worker may send through any
 * port.
 *
 * The Ethernet address selects the destination. It is the address of a node's device, or one that
 * the node has sent from (learned.h). Broadcast and multicast go to all other nodes, each copy on
 * its own link. A frame for an unknown address goes to the nodes that have several addresses. The
 * plane answers ARP and neighbour solicitations for a node's address whatever the state of the
 * link, so that a cut causes silence and not "no route to host". Each node also has a link to no
 * node. It counts frames for an Ethernet address that no node has (as discard), frames that did not
 * fit entirely into the port (as queue, one per GSO packet), and frames that were still at the port
 * when the node was removed (as queue).
 *
 * However short a cut is, it drops both arriving packets and those in flight. GSO packets cross a
 * link unchanged unless it has a fault that acts on individual packets. They are then segmented to
 * wire size first, and faults and counters see the segments. Adjacent segments that leave at the
 * same moment are merged again for the receiver, as GRO would do. FAULT-MODEL.md lists these faults
 * and the effect on their statistics. A packet's delay is measured from the time at which the
 * kernel received it from the sender. */
#ifndef SEVER_PACKET_PACKET_H
#define SEVER_PACKET_PACKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/capture/capture.h"
#include "proxy/fault/counters.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"
#include "proxy/io/loop.h"
#include "proxy/io/pool.h"
#include "proxy/match/match.h"
#include "proxy/packet/cable.h"
#include "proxy/packet/ring.h"

enum { PACKET_ADDRESSES_MAX = 4 };

/* This is the Ethernet address of the lab's fictitious default router. The sender of a packet for
 * it gets an ICMP error, and the packet counts as one for an address that no node has. */
#define PACKET_OUTSIDE_MAC "\x02\x5e\0\0\0\0"

/* One node's port. */
struct packet_port_spec {
    uint16_t node;   /* the plan's slot */
    uint64_t serial; /* This changes when the slot gets a new device. */
    struct packet_port *port;
    unsigned char mac[6];
    /* the IP addresses for ARP and NDP, with port 0 */
    struct address addresses[PACKET_ADDRESSES_MAX];
    size_t address_count;
    int lookup_fd, interface; /* These are for sock_diag_is_open, unless `interface` is 0. */
    bool is_client;
    bool mine; /* This worker reads the port, as exactly one worker does. */
};

/* Lists the lab's ports, and is empty without a lab. The workers' tables differ only in `mine`. */
struct packet_table {
    const struct packet_port_spec *ports;
    size_t port_count;
    const struct packet_cables *cables; /* the cables of adopted nodes, or NULL */
    bool shares_loopback;               /* See loopback.h. */
};

struct packet_options {
    struct loop *loop; /* All of these pointers are borrowed. */
    struct pool *pool; /* It holds packets in flight, and other planes may share it. */
    struct fault_counters *counters;       /* this worker's counters */
    struct fault_states *states;           /* If this is NULL, no fault shares a rate. */
    struct fault_connections *connections; /* shared by all workers; it needs `states` */
    uint64_t link_bytes_max;               /* the most bytes held on one link, or 0 for 16 MiB */
    unsigned worker;                       /* the worker's number, for captures */
};

struct packet_plane;

[[nodiscard]]
int packet_plane_create(const struct packet_options *options, struct packet_plane **plane,
                        struct error *error);
void packet_plane_destroy(struct packet_plane *plane); /* Accepts NULL. */

/* Applies a plan, its match programs, the ports and the captures (or NULL), and borrows them until
 * the next call. On return, no packet crosses a link that the plan cuts. */
void packet_plane_apply(struct packet_plane *plane, const struct fault_plan *plan,
                        const struct match_set *matches, const struct packet_table *table,
                        struct capture_set *captures);

#endif
