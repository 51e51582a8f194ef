/* Declares what the files of the packet plane share. No other module includes this header. */
#ifndef SEVER_PACKET_INTERNAL_H
#define SEVER_PACKET_INTERNAL_H

#include "proxy/base/log.h"
#include "proxy/base/reply_limit.h"
#include "proxy/fault/pipeline.h"
#include "proxy/packet/frame.h"
#include "proxy/packet/loopback.h"
#include "proxy/packet/packet.h"
#include "proxy/packet/segment.h"
#include "proxy/packet/stamp.h"

enum {
    PACKET_BATCH = 64,
    PACKET_HEADERS_MAX = 256, /* Limits the headers of a GSO packet that is split. */
    PACKET_MAC_BUCKETS = 4 * RULESET_NODES_MAX, /* a power of two */
};

/* A view describes a received frame without owning its bytes. */
struct packet_view {
    const struct virtio_net_hdr *header; /* It directly precedes the frame's bytes. */
    const unsigned char *bytes;
    uint32_t length;
    uint32_t network;        /* the offset of the network header */
    uint32_t segments;       /* the number of wire-size packets that it represents, at least 1 */
    uint32_t wire_bytes;     /* their total size without Ethernet headers */
    bool segmentable;        /* It is a GSO packet that can be split. */
    bool flooded;            /* This copy goes to a possible owner, so no reject replies to it. */
    bool is_for_closed_port; /* The switch already knows that no socket will receive it. */
    const struct packet_tap *tap; /* the tap that reinjects it, or NULL in a lab */
};

struct packet_bytes {
    struct virtio_net_hdr header;
    unsigned char frame[];
};

/* This pool block holds the bytes of a GSO packet whose segments are held separately. */
struct packet_gso {
    struct segmenter segmenter;
    uint32_t references; /* the number of units that refer to it */
    bool flooded;
    const struct packet_tap *tap;
    struct packet_bytes bytes;
};

/* A held packet is a pool block. It has its own bytes (after it or in another block), or refers to
 * a segment of a GSO packet. `unit` must be the first member. unit.bytes counts the bytes from
 * `network` on, and is at least 1. */
struct packet_unit {
    struct fault_unit unit;
    uint64_t arrived_ns;
    uint32_t length; /* the frame's length on arrival */
    uint32_t wire_bytes;
    uint32_t network;
    uint32_t index;           /* the segment's index in the GSO packet */
    struct packet_gso *gso;   /* This is NULL if the unit has its own bytes. */
    struct packet_bytes *own; /* This is NULL if the unit is a segment. */
    bool flooded;             /* This and `tap` are copied from the view. */
    const struct packet_tap *tap;
};

enum { PACKET_RECENT_HANDSHAKES = 16 };

/* This is what significant.c remembers about a link. */
struct packet_recent {
    uint64_t lookup_ns;   /* the time of the last lookup of a UDP port */
    uint16_t closed_port; /* the port if it was closed, and otherwise 0 */
    uint8_t next;
    uint32_t handshakes[PACKET_RECENT_HANDSHAKES]; /* the sequence numbers of the last SYN-ACKs */
};

/* A link leads from one node to another, and is open in the worker that applies its faults. */
struct packet_link {
    struct packet_plane *plane; /* This is NULL while the link is closed. */
    struct fault_link_counters *counters;
    struct fault_pipeline *pipeline; /* Packets pass through it only while `piped` is set. */
    struct loop_timer timer;
    struct reply_limit limits[FAULT_REPLIES]; /* These limit the replies to rejects. */
    uint64_t charge;                          /* the pool bytes that its units occupy */
    uint64_t number;    /* the link's number in the log, or 0 before its first line */
    uint64_t logged;    /* Identifies the faults last logged. */
    uint64_t healed_ns; /* Packets that arrived before this time are dropped as cut. */
    /* These are the times of the first and last packets of a series without valid stamps, or 0. */
    uint64_t unstamped_ns, last_unstamped_ns;
    uint64_t stamped_ns;    /* the time of the last valid stamp */
    uint64_t stamps_due_ns; /* The sender's host should have adopted it by this time. */
    struct packet_recent recent;
    uint16_t from, to;
    bool pipeline_ready, piped, cut;
    bool notes_fins;     /* The opposite link must tell FINs from data (fault/connections.h). */
    bool whole;          /* No fault on the link needs GSO packets to be segmented. */
    bool has_all_faults; /* This caches far_end_has_all_faults. */
    bool unsettled;      /* The link is in the plane's `unsettled` list. */
};

struct packet_watch {
    struct loop_watch watch;
    struct packet_reader *reader;
};

/* Processes a batch of frames, which it gets from packet_reader_frame. */
typedef void (*packet_take_fn)(struct packet_reader *reader, unsigned count);

/* A port that this worker reads. */
struct packet_reader {
    struct packet_plane *plane;
    struct packet_port *port;
    packet_take_fn take;
    uint16_t slot; /* the slot of the port's node */
    uint64_t lost; /* the port's drops that have been counted */
    struct packet_watch watches[PACKET_RINGS];
    struct loop_timer lost_timer;  /* This reads the port's drop count. */
    struct loop_timer watch_timer; /* This retries sockets that could not be watched. */
};

/* Represents a node of a lab. */
struct packet_node {
    struct packet_plane *plane;
    const struct packet_port_spec *spec; /* This is NULL in an unused slot. */
    uint64_t serial;
    uint16_t slot;
    bool seen;
    struct reply_limit outside;  /* Limits replies to packets for addresses outside the lab. */
    struct packet_reader reader; /* This is all zeros if another worker reads the port. */
};

/* One direction of an adopted node's cable. */
struct packet_tap {
    struct packet_reader reader;
    const struct packet_cable_spec *spec;
    struct packet_cable *cable;
    enum packet_direction direction;
};

struct packet_cable {
    uint64_t serial; /* This is 0 in an unused slot. */
    struct packet_tap taps[PACKET_DIRECTIONS];
    bool has_seen_stamp; /* A valid stamp has arrived from another host. */
    /* Unless one arrives in time, this timer stores the bypass `doubt` in `doubt_to`. */
    struct loop_timer doubt_timer;
    uint32_t doubt;
    _Atomic uint32_t *doubt_to;
    /* This says which rules of the node its links with each other node lack. far_end_find_gaps
     * fills it on demand, and each new plan clears it. */
    struct packet_gaps {
        bool is_known;
        bool of_addresses; /* They lack a rule on a group's addresses. */
        bool of_nodes;     /* They lack a rule on a selected node, and do not lead to one. */
    } gaps[RULESET_NODES_MAX];
};

/* Describes output that is queued for sending: a frame from the port, a unit, or several units that
 * are adjacent segments of one GSO packet. */
struct packet_leaving {
    struct packet_link *link;
    struct packet_unit *first; /* This is NULL for a frame that is sent from the port's buffer. */
    struct fault_unit **end;   /* the tail of the list that unit.next links */
    uint32_t count;            /* the number of units */
    struct packet_view view;   /* For segments, only its counts and tap are set. */
    uint64_t arrived_ns;
    struct {
        struct virtio_net_hdr header;
        unsigned char frame[PACKET_HEADERS_MAX];
    } headers; /* the headers that are built for merged segments */
};

struct packet_mac {
    uint64_t address; /* This is 0 in an empty bucket. */
    struct packet_node *node;
};

struct packet_plane {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct fault_states *states;
    struct fault_connections *connections;
    struct capture_set *captures;
    uint64_t link_bytes_max;
    unsigned worker;
    const struct fault_plan *plan;
    uint64_t applied_ns; /* All links that the plan heals share this time of healing. */
    const struct match_set *matches;
    struct packet_node nodes[RULESET_NODES_MAX]; /* by slot */
    uint16_t present[RULESET_NODES_MAX];         /* the slots in use */
    unsigned present_count;
    struct packet_mac macs[PACKET_MAC_BUCKETS];
    struct packet_link *links;          /* [from][to] */
    struct fault_pipeline *pipelines;   /* [from][to], untouched until a fault applies */
    const struct packet_cables *cables; /* This is NULL if no node is adopted. */
    struct packet_cable open_cables[PACKET_CABLES_MAX];
    struct stamp_numbers datagram_numbers;
    struct loopback_state loopback;

    /* These hold the state of the current callback. */
    struct packet_frame frames[PACKET_BATCH];
    uint64_t taken_ns; /* the monotonic time at which the frames were read */
    int64_t taken_wall_ns;
    uint64_t arrived_ns; /* the arrival time of the current frame */
    struct packet_leaving leaving[PACKET_BATCH];
    unsigned leaving_count;
    struct packet_link *unsettled[RULESET_NODES_MAX];
    unsigned unsettled_count;
    struct {
        struct virtio_net_hdr header;
        unsigned char frame[PACKET_BYTES_MAX];
    } scratch; /* A segment is assembled here when it is needed as a contiguous frame. */
};

/* A packet's fate, for the captures and the log. */
struct packet_fate {
    uint16_t from, to;
    uint64_t arrived_ns;
    enum capture_fate what;
    enum fault_cause cause;
    uint16_t fault_slot;
};

/* plane.c */

/* Returns the node that has `mac` (FRAME_MAC bytes) as its own or a learned address, or NULL. Of
 * several, it returns the one that `from` heard last. */
struct packet_node *packet_node_find(struct packet_plane *plane, const unsigned char *mac,
                                     const struct packet_node *from);
/* Records that the node has sent from this Ethernet address, which is not that of its device. */
void packet_node_learn(struct packet_node *node, const unsigned char *mac);

/* port.c */

void packet_reader_open(struct packet_reader *reader, struct packet_plane *plane,
                        struct packet_port *port, uint16_t slot, packet_take_fn take);
void packet_reader_close(struct packet_reader *reader);
/* Makes this frame of the batch the current one, and returns it. If it is truncated, this drops it
 * and returns NULL. */
const struct packet_frame *packet_reader_frame(const struct packet_reader *reader, unsigned index);
/* Counts the port's unread frames and its overflows as dropped. */
void packet_reader_drop_unread(struct packet_reader *reader);
/* Returns a view of the frame, with the number and size of the packets that it represents on the
 * wire. */
struct packet_view packet_view_of(const struct packet_frame *frame);

/* switch.c */

void packet_switch_frames(struct packet_reader *reader, unsigned count);

/* cable.c */

/* The first closes the cables that `next` lacks, or all of them if it is NULL. The second opens the
 * new ones. */
void packet_cables_close(struct packet_plane *plane, const struct packet_cables *next);
void packet_cables_open(struct packet_plane *plane, const struct packet_cables *cables);
/* Returns the port for the reply to a frame of this tap, and addresses the reply accordingly. */
const struct packet_port *packet_tap_reply_port(const struct packet_tap *tap, unsigned char *answer,
                                                uint32_t length);

/* address.c */

/* Answers an ARP request or neighbour solicitation on behalf of its target. Returns false if it did
 * not answer the frame. */
bool packet_respond_neighbour(struct packet_node *node, const struct packet_frame *frame);

/* link.c */

struct packet_link *packet_link_at(struct packet_plane *plane, uint16_t from, uint16_t to);
/* Opens the link if necessary, and applies the current plan to it. */
void packet_link_open(struct packet_plane *plane, uint16_t from, uint16_t to);
/* Closes the link and drops the packets that it holds. */
void packet_link_end(struct packet_link *link);
/* Closes all links from and to this node. */
void packet_links_end(struct packet_plane *plane, uint16_t slot);
/* Sends, holds or drops a received frame. Its bytes must stay valid until packet_plane_settle. */
void packet_link_take(struct packet_link *link, const struct packet_view *view);
/* Finishes a callback. It sends the delivered packets, updates the timers, and bypasses the
 * pipelines that are no longer needed. */
void packet_plane_settle(struct packet_plane *plane);

/* unit.c */

static inline struct packet_unit *packet_unit_of(const struct fault_unit *unit)
{
    return (struct packet_unit *)(uintptr_t)unit; /* It is the first member. */
}
/* Copies the frame into a new unit. Returns NULL if the link has reached its limit or the pool is
 * empty. */
struct packet_unit *packet_unit_hold(struct packet_link *link, const struct packet_view *view);
/* These copy a GSO packet and make units for its segments. A copy without units must be
 * released. */
struct packet_gso *packet_gso_hold(struct packet_link *link, const struct packet_view *view);
struct packet_unit *packet_unit_hold_segment(struct packet_link *link, struct packet_gso *gso,
                                             uint32_t index);
struct packet_unit *packet_unit_copy(struct packet_link *link, const struct packet_unit *unit);
/* Returns the packet's current length. Stages truncate it by lowering unit.bytes. */
uint32_t packet_unit_bytes(const struct packet_unit *unit);
/* Returns the unit's current frame. A segment is assembled in the plane's scratch buffer, and is
 * valid until the next call. */
struct packet_view packet_unit_view(struct packet_plane *plane, const struct packet_unit *unit);
/* Gives the unit a private, writable copy of its bytes. Returns false if memory runs out. */
bool packet_unit_own(struct packet_link *link, struct packet_unit *unit);
/* Gives a UDP datagram with its own bytes a payload of this length, and corrects its length fields
 * but not its checksums. Returns the payload, or NULL if there is no memory. */
unsigned char *packet_unit_resize(struct packet_link *link, struct packet_unit *unit,
                                  uint32_t payload_bytes);
void packet_unit_release(struct packet_link *link, struct packet_unit *unit);
void packet_gso_release(struct packet_link *link, struct packet_gso *gso);

/* leave.c */

/* Queues a received frame without copying it. It is sent before the callback returns. */
void packet_leave(struct packet_link *link, const struct packet_view *view);
/* Queues the unit, which is sent and released before the callback returns. */
void packet_leave_unit(struct packet_link *link, struct packet_unit *unit);
/* Sends all queued frames and units. */
void packet_leave_flush(struct packet_plane *plane);
/* Sends a frame of severd's own from the node in slot `from` to the one in slot `to`. fault_slot is
 * the fault that caused the reply, or UINT16_MAX. */
void packet_send_reply(struct packet_plane *plane, const struct packet_port *port, uint16_t from,
                       uint16_t to, const struct packet_view *view, uint16_t fault_slot);
/* Counts the current frame as dropped, and notifies the captures. */
void packet_drop(struct packet_plane *plane, uint16_t from, uint16_t to,
                 const struct packet_view *view, enum fault_cause cause);
void packet_count_drop(struct packet_link *link, enum fault_cause cause, uint64_t packets);
static inline bool packet_is_traced(const struct packet_plane *plane)
{
    return plane->captures || log_shows(LOG_LEVEL_DEBUG);
}
/* Notifies the captures and the debug log, if they are enabled. */
void packet_trace(struct packet_plane *plane, const struct packet_view *view,
                  const struct packet_fate *fate);

/* significant.c */

/* Counts a packet that enters a link. Returns whether it is significant. */
bool packet_link_count_arrival(struct packet_link *link, const struct packet_view *view);

/* Switches a frame in a lab with a shared loopback network. */
void packet_loopback_take(struct packet_node *node, const struct packet_frame *frame);
/* Returns the port through which this frame reaches the node in `slot`. */
const struct packet_port *packet_port_towards(const struct packet_plane *plane, uint16_t slot,
                                              const unsigned char *bytes);

#endif
