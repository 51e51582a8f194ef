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

/* This is the Ethernet address of the router that does not exist. A sender is told that the network
 * is unreachable, and its packet counts as one for an address that no node has. */
#define PACKET_OUTSIDE_MAC "\x02\x5e\0\0\0\0"

/* One node's port. */
struct packet_port_spec {
    uint16_t node;   /* the plan's slot */
    uint64_t serial; /* another value: another device, though the node's slot is the same */
    struct packet_port *port;
    unsigned char mac[6];
    struct address addresses[PACKET_ADDRESSES_MAX]; /* hosts, port 0: ARP and NDP */
    size_t address_count;
    bool mine; /* this worker reads it; in the table of exactly one worker */
};

/* All ports of the lab; the same for every worker but for `mine`. Zero: no lab. */
struct packet_table {
    const struct packet_port_spec *ports;
    size_t port_count;
    const struct packet_cables *cables; /* of adopted nodes; NULL: there are none */
};

struct packet_options {
    struct loop *loop;               /* borrowed, like all that follows */
    struct pool *pool;               /* for packets on their way; may be shared with other planes */
    struct fault_counters *counters; /* this worker's */
    struct fault_states *states;     /* NULL: no fault shares a rate */
    struct fault_connections *connections; /* shared by all workers; it needs `states` */
    uint64_t link_bytes_max;               /* held on one link; 0: 16 MiB */
    unsigned worker;                       /* its number, for captures */
};

struct packet_plane;

int packet_plane_create(const struct packet_options *options, struct packet_plane **plane,
                        struct error *error);
void packet_plane_destroy(struct packet_plane *plane); /* NULL is fine */

/* Takes over a plan, its match programs, the ports and the captures (NULL: none); all borrowed
 * until the next apply. When it returns, no packet crosses a link that the plan cuts. */
void packet_plane_apply(struct packet_plane *plane, const struct fault_plan *plan,
                        const struct match_set *matches, const struct packet_table *table,
                        struct capture_set *captures);

#endif
