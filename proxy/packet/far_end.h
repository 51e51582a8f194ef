/* Finds the other end of a packet on a cable, and in a cluster verifies it (cable.h). */
#ifndef SEVER_PACKET_FAR_END_H
#define SEVER_PACKET_FAR_END_H

#include "proxy/packet/internal.h"
#include "proxy/packet/nat.h"

struct far_end {
    struct packet_owner owner; /* The packet uses the link with this node. */
    uint16_t publisher;        /* the node behind the host's port; otherwise the owner's node */
    bool assumed;              /* The host may choose another owner. */
    bool selected;             /* Some host has adopted the other end, whichever link is used. */
    bool verified;             /* A stamp has confirmed the other end. */
    bool has_flow;             /* The packet is TCP or UDP, and all of `peer` is valid. */
    bool is_in_group;          /* The address in the packet belongs to a group. */
    bool is_node_port;         /* The flow goes to a port that belongs to a group. */
    struct nat_peer peer;
    uint32_t bypass; /* This says why the link may be wrong (bypass.h), or is 0. */
};

/* far_end.c */

/* `stamp` is the one with which an incoming frame has arrived. */
struct far_end far_end_find(const struct packet_tap *tap, const struct packet_frame *frame,
                            struct stamp stamp, uint64_t now_ns);
/* Counts the packet faults that the tap's link with `far` has, and its link with `other` lacks.
 * If `other` is FAULT_NO_NODE, all of them count. */
size_t far_end_count_faults(const struct packet_tap *tap, uint16_t far, uint16_t other);
/* Returns whether the link to a group's addresses has every packet fault that the receiver's severd
 * might apply, whichever node the network chooses. */
bool far_end_has_all_faults(const struct packet_link *link);
/* Compares the cable's links to and from `far` with its other links. */
struct packet_gaps far_end_find_gaps(struct packet_cable *cable, uint16_t far);

/* verify.c; only a cluster uses these. */

/* Prepares a link that leads to an adopted node for a new plan. */
void verify_open_link(struct packet_link *link);
/* Stamps an outgoing frame if that does no harm, and returns its stamp. */
struct stamp verify_stamp(const struct packet_tap *tap, const struct packet_frame *frame,
                          const struct far_end *far);
/* Records the evidence that an incoming frame's stamp gives, and may set far->bypass. */
void verify_arrival(const struct packet_tap *tap, struct far_end *far, struct stamp stamp);
/* Reports a bypass if this frame, which no cut has stopped, may escape a fault. */
void verify_passage(const struct packet_tap *tap, const struct far_end *far, struct stamp stamp);
/* Checks a flow's first frame again after it has been sent, because the host now knows its
 * destination. `predicted` is the node that was assumed. */
void verify_opened(const struct packet_tap *tap, const struct packet_frame *frame,
                   uint16_t predicted);

#endif
